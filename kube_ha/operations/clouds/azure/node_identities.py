"""Blocks pods in an AKS cluster from the instance metadata service, so they cannot get the nodes' Azure tokens.

kube-ha uses a network policy, because the equivalent AKS feature is still in preview.
"""

import json
from typing import Final

from kube_ha.operations.base.refused import PostponedError
from kube_ha.operations.cluster import Cluster

EXEMPT_NAMESPACES: Final = ("kube-system", "dataprotection-microsoft")
"""Namespaces of the AKS add-ons and the backup agent, which need the metadata service to log in."""

NAME: Final = "kube-ha-node-identities"
POLICY: Final = {
    "apiVersion": "cilium.io/v2",
    "kind": "CiliumClusterwideNetworkPolicy",
    "metadata": {"name": NAME},
    "spec": {
        "endpointSelector": {
            "matchExpressions": [
                {"key": "k8s:io.kubernetes.pod.namespace", "operator": "NotIn", "values": EXEMPT_NAMESPACES}
            ]
        },
        "enableDefaultDeny": {"egress": False, "ingress": False},
        "egressDeny": [{"toCIDR": ["169.254.169.254/32"]}],
    },
}


def block(cluster: Cluster, *, is_expected: bool) -> str | None:
    """Create the policy unless it exists, because the user may have exempted more namespaces.

    `is_expected` is false for a cluster of kube-ha 0.4.0 or earlier. Its pods may depend on the nodes' identities, and
    its user may have deleted the policy for that reason.
    """
    with cluster.kubectl() as kubectl:
        if NAME in kubectl.run("get", "ciliumclusterwidenetworkpolicies", NAME, "--ignore-not-found", "--output=name"):
            return None
        if not is_expected:
            raise PostponedError(
                "every pod can use the nodes' identities, including the backup agent's. This older cluster may have"
                ' pods that need them, so check your workloads first. Then apply the policy from "Identity for pods"'
                " in docs/managed.md"
            )
        kubectl.run("apply", "--filename=-", typed=json.dumps(POLICY))
    return f"created the network policy {NAME}"
