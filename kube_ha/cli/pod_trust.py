"""Which certificate authorities pods and workers trust.

Most programs read what is published in their namespace once, when they begin, and a kubelet keeps what it joined with.
Whoever began before a new authority was published turns away every API server that shows it, for as long as it lives:
CoreDNS did on a master that was replaced too soon, and no check of its own ended it. A step replaces every master, and
all that runs there begins anew; workers are their owner's to replace.
"""

import time
from datetime import UTC, datetime
from typing import Final

from cryptography import x509
from cryptography.hazmat.primitives.hashes import SHA256

from kube_ha.cli import kubeconfig
from kube_ha.cli.engine import Engine, EngineError
from kube_ha.cli.kubectl import Kubectl
from kube_ha.cli.refused import RefusedError
from kube_ha.cli.tokens import Object, created
from kube_ha.cli.way_in import administrator
from kube_ha.node.agent.kubernetes.nodes import CONTROL_PLANE
from kube_ha.toolchain.progress import step

CONFIG_MAP: Final = "kube-root-ca.crt"
"""Kubernetes' own: the controller manager that leads writes it into every namespace."""
PUBLISHER: Final = "kube-controller-manager"
SECONDS: Final = 300.0
"""How long it may take to be published: a controller manager whose machine was replaced leaves 15 s of its lease to run
out; on a single master it took 8 to 17 s (n = 5, `tests/long/keys/test_rotation.py`)."""
POLL_SECONDS: Final = 2.0


def settle(engine: Engine) -> None:
    """Wait until pods are told to trust what the stack trusts.

    Raises:
        EngineError: it is not published in time.
    """
    # An administrator trusts the same CAs as the stack.
    trusted = fingerprints(kubeconfig.authorities(kubeconfig.of(engine)))
    with administrator(engine) as kubectl, step("what pods trust"):
        await_published(kubectl, trusted)


def workers_of_before(engine: Engine) -> list[str]:
    """Workers that joined before what the stack trusts was published: a kubelet keeps what it joined with."""
    with administrator(engine) as kubectl:
        published = min(map(published_at, listed(kubectl)))
        workers = kubectl.get("nodes", f"--selector=!{CONTROL_PLANE}")["items"]
    return sorted(node["metadata"]["name"] for node in workers if created(node) <= published)


def await_published(kubectl: Kubectl, wanted: frozenset[bytes]) -> None:
    """Until every namespace has these authorities.

    Raises:
        EngineError: one has not after `SECONDS`.
    """
    end = time.monotonic() + SECONDS
    while True:
        try:
            found = {one["metadata"]["namespace"]: one["data"]["ca.crt"].encode() for one in listed(kubectl)}
            without = sorted(namespace for namespace, told in found.items() if fingerprints(told) != wanted)
        except RefusedError as error:
            # An API server of a master that is replaced at this moment.
            found, without = {}, [str(error)]
        if found and not without:
            return
        if time.monotonic() > end:
            raise EngineError(
                f"{CONFIG_MAP} is not what the stack trusts after {SECONDS:.0f} s: {', '.join(without)}; it is written"
                " by the controller manager that leads: kubectl get lease -n kube-system kube-controller-manager"
            )
        time.sleep(POLL_SECONDS)


def listed(kubectl: Kubectl) -> list[Object]:
    """The published certificates, of every namespace."""
    only = f"--field-selector=metadata.name={CONFIG_MAP}"
    found: list[Object] = kubectl.get("configmaps", "--all-namespaces", only, "--show-managed-fields")["items"]
    return found


def fingerprints(certificates: bytes) -> frozenset[bytes]:
    return frozenset(one.fingerprint(SHA256()) for one in x509.load_pem_x509_certificates(certificates))


def published_at(config_map: Object) -> datetime:
    """When it was written last, to a second; now if that is not known, so that everybody joined before."""
    writes = [
        datetime.fromisoformat(field["time"])
        for field in config_map["metadata"].get("managedFields", [])
        if field["manager"] == PUBLISHER and "time" in field
    ]
    return max(writes, default=datetime.now(UTC))
