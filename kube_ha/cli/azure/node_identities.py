"""Keeps the pods of a new AKS cluster from the metadata service, which hands out the identities of their nodes.

AKS' own restriction is a preview. A cluster that is up already gets nothing: its pods may depend on these identities.
"""

import json
from collections.abc import Sequence
from typing import Final

from kube_ha.cli.azure.invoking import administrator
from kube_ha.cli.deletion import Resource
from kube_ha.cli.engine import Engine
from kube_ha.cli.refused import RefusedError
from kube_ha.policy.clusters import AKS
from kube_ha.toolchain.progress import say

STACK: Final = "pulumi:pulumi:Stack"
OF_AZURE: Final = ("kube-system", "dataprotection-microsoft")
"""Namespaces of AKS' add-ons and of its backup agent, which log in there."""

POLICY: Final = {
    "apiVersion": "cilium.io/v2",
    "kind": "CiliumClusterwideNetworkPolicy",
    "metadata": {"name": "kube-ha-node-identities"},
    "spec": {
        "endpointSelector": {
            "matchExpressions": [{"key": "k8s:io.kubernetes.pod.namespace", "operator": "NotIn", "values": OF_AZURE}]
        },
        "enableDefaultDeny": {"egress": False, "ingress": False},
        "egressDeny": [{"toCIDR": ["169.254.169.254/32"]}],
    },
}


def guard(engine: Engine, before: Sequence[Resource]) -> None:
    """After an `up` that began with the resources `before`, if it is the first of a cluster of AKS that ended."""
    if any(one["type"] == STACK and one.get("outputs", {}).get("endpoint") for one in before):
        return
    if not any(one["type"] == AKS for one in engine.resources()):
        return
    try:
        with administrator(engine) as kubectl:
            kubectl.run("apply", "--filename=-", typed=json.dumps(POLICY))
    except RefusedError as error:
        say(
            f"pods can use their nodes' identities until you apply the policy in docs/managed.md, Identity for pods:"
            f" {error}"
        )
