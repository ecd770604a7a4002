"""Takes the pods of a machine that leaves out of their Services.

Kubernetes does so after 50 s of the kubelet's silence. Until then whoever asks CoreDNS may ask one that is gone.
"""

import json
from collections import defaultdict
from typing import Final

from kube_ha.node.agent.base.kubectl import Kubectl

NOT_READY: Final = {"type": "Ready", "status": "False", "reason": "MachineLeaves"}


def withdraw(kubectl: Kubectl, node: str) -> None:
    """Have nobody sent to them any more. Its kubelet, which must have ended, says anew how they are when it is back.

    Raises:
        KubectlError: the API server refused or did not answer.
    """
    found = kubectl.items("pods", "--all-namespaces", f"--field-selector=spec.nodeName={node}")
    names = defaultdict(list)
    for pod in found:
        # A pod with the machine's address is asked there, as the API server is, and not through a Service.
        if not pod["spec"].get("hostNetwork"):
            names[pod["metadata"]["namespace"]].append(pod["metadata"]["name"])
    patch = f"--patch={json.dumps({'status': {'conditions': [NOT_READY]}})}"
    for namespace, pods in names.items():
        kubectl("patch", "pods", *pods, f"--namespace={namespace}", "--subresource=status", patch)
