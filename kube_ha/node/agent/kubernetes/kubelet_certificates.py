"""The step `kubelet-certificates`: kubelets get a serving certificate of the cluster's CA.

Whoever asks them can then verify them, as a monitoring system or metrics-server does.

Every master does it, without an election: to approve twice is to approve.
"""

import time
from contextlib import suppress
from typing import Final

from kube_ha.node.agent.base.background import Looking
from kube_ha.node.agent.base.kubectl import local
from kube_ha.node.agent.base.reader import Reader, ReadError
from kube_ha.node.agent.kubernetes import verified_kubelets
from kube_ha.node.agent.step import Context
from kube_ha.node.boot.machine import Machine
from kube_ha.node.kubernetes import serving_requests

LOOK_SECONDS: Final = 3.0
VERIFY_SECONDS: Final = 60.0
"""Between two looks whether all kubelets have one, until they do."""
REQUESTS: Final = "/apis/certificates.k8s.io/v1/certificatesigningrequests"


class RefusedError(Exception):
    """A request that is not approved; says why."""


class KubeletCertificates(Looking):
    """Approves what a kubelet asks for its own Node."""

    name = "kubelet-certificates"
    pause_seconds = LOOK_SECONDS

    def __init__(self) -> None:
        super().__init__()
        self._verified = False
        self._tried = 0.0

    def look(self, context: Context) -> None:
        """Once. Raises `RefusedError` or `CloudError`."""
        approve(context)
        if not self._verified and time.monotonic() - self._tried > VERIFY_SECONDS:
            self._tried = time.monotonic()
            self._verified = verified_kubelets.known(context)
            with suppress(ReadError):
                if not self._verified and not verified_kubelets.unverified(context, Reader(context)):
                    verified_kubelets.tell(context)


def approve(context: Context) -> None:
    """Approve the pending requests. Raises `RefusedError`."""
    with suppress(ReadError):
        reader = Reader(context)
        waiting = serving_requests.pending(
            reader.items(REQUESTS, fieldSelector=f"spec.signerName={serving_requests.SIGNER}")
        )
        if not waiting:
            return
        nodes = reader.items("/api/v1/nodes")
        refused = []
        for request in waiting:
            name = request["metadata"]["name"]
            if (why := serving_requests.refusal(request, nodes, reserved(context.machine))) is None:
                local(context)("certificate", "approve", name)
                context.log(KubeletCertificates.name, f"{request['spec']['username']}: {name} approved")
            else:
                refused.append(f"{name} is not approved: {why}")
        if refused:
            raise RefusedError("; ".join(refused))


def reserved(machine: Machine) -> dict[str, str]:
    """Addresses of the control plane, by which machine has them."""
    endpoint = machine.kubernetes.endpoint.rpartition(":")[0]
    members = {member.address: member.name for member in machine.etcd.members}
    return {endpoint: "the API", **members}
