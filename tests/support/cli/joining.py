"""Fake API server responses for `kube-ha worker`."""

import json
from base64 import b64encode
from typing import Any

from kube_ha.node.kubernetes.kubelet import REGION_LABEL, ZONE_LABEL
from tests.support.agent.cas import generate_ca

KUBECONFIG = {
    "clusters": [
        {
            "cluster": {
                "server": "https://prod.elb.eu-west-1.amazonaws.com:6443",
                "certificate-authority-data": b64encode(generate_ca("kubernetes")[0].encode()).decode(),
            }
        }
    ]
}
TOKEN = "abcdef.0123456789abcdef"  # noqa: S105 - not a real token
CLUSTER = {
    "networking": {"podSubnet": "10.244.0.0/16", "serviceSubnet": "10.96.0.0/16"},
    "controlPlaneEndpoint": "internal.elb.amazonaws.com:6443",
}
MASTERS = {"items": [{"metadata": {"labels": {ZONE_LABEL: "eu-west-1a", REGION_LABEL: "eu-west-1"}}}]}
ANSWERS: dict[str, dict[str, Any]] = {
    "nodes": MASTERS,
    "configmap": {"data": {"ClusterConfiguration": json.dumps(CLUSTER)}},
}
