"""Checks which CAs pods and workers trust during a CA rotation.

Most programs, including CoreDNS, read the CA bundle only at startup. They reject certificates from a newer CA until
they are restarted. A kubelet keeps the bundle that it received when it joined.

Each rotation step replaces all control plane nodes, which restarts their pods. Users must replace workers themselves,
except on their own hosts and in the groups of a local stack, where the update reaches the workers too.
"""

import time
from datetime import UTC, datetime
from typing import Final

from cryptography import x509
from cryptography.hazmat.primitives.hashes import SHA256

from kube_ha.node.kubernetes.api.nodes import CONTROL_PLANE
from kube_ha.node.kubernetes.kubelet import GROUP_LABEL
from kube_ha.operations.base.kubectl import Kubectl
from kube_ha.operations.base.refused import RefusedError
from kube_ha.operations.keys.tokens import Object, created_at

CONFIG_MAP: Final = "kube-root-ca.crt"
"""Name of the ConfigMap with the cluster's CA bundle. kube-controller-manager publishes it in every namespace."""
PUBLISHER: Final = "kube-controller-manager"
TIMEOUT_SECONDS: Final = 300.0
"""Maximum wait for the controller manager to publish the CA bundle in all namespaces.

This includes up to 15 s for the leader lease to expire after the leader's machine is replaced.
"""
POLL_SECONDS: Final = 2.0


def old_workers(kubectl: Kubectl, *, with_groups: bool = True) -> list[str]:
    """Return the workers that joined before the current CA bundle was published, and still use the old bundle.

    The bundle lists the signing CA first. The controller manager therefore also publishes it when it starts to sign
    with another CA, and earlier workers have their certificates from the previous CA.
    """
    selector = f"!{CONTROL_PLANE}" if with_groups else f"!{CONTROL_PLANE},!{GROUP_LABEL}"
    published = min(map(published_at, list_ca_config_maps(kubectl)))
    workers = kubectl.get("nodes", f"--selector={selector}")["items"]
    return sorted(node["metadata"]["name"] for node in workers if created_at(node) <= published)


def await_published(kubectl: Kubectl, expected: frozenset[bytes]) -> None:
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while True:
        try:
            bundles = {
                config_map["metadata"]["namespace"]: config_map["data"]["ca.crt"].encode()
                for config_map in list_ca_config_maps(kubectl)
            }
            outdated = sorted(namespace for namespace, bundle in bundles.items() if fingerprints(bundle) != expected)
        except RefusedError as error:
            # The API server's node may be in the middle of a replacement.
            bundles, outdated = {}, [str(error)]
        if bundles and not outdated:
            return
        if time.monotonic() > deadline:
            raise RefusedError(
                f"ConfigMap {CONFIG_MAP} still differs from the stack's CA bundle after {TIMEOUT_SECONDS:.0f}"
                f" s (last check found: {', '.join(outdated)}). kube-controller-manager must update this"
                " ConfigMap in every namespace. Check that kube-controller-manager has a leader: `kubectl"
                " get lease -n kube-system kube-controller-manager`"
            )
        time.sleep(POLL_SECONDS)


def list_ca_config_maps(kubectl: Kubectl) -> list[Object]:
    selector = f"--field-selector=metadata.name={CONFIG_MAP}"
    items: list[Object] = kubectl.get("configmaps", "--all-namespaces", selector, "--show-managed-fields")["items"]
    return items


def fingerprints(certificates: bytes) -> frozenset[bytes]:
    return frozenset(certificate.fingerprint(SHA256()) for certificate in x509.load_pem_x509_certificates(certificates))


def published_at(config_map: Object) -> datetime:
    """Return when the controller manager last wrote the CA bundle to this ConfigMap.

    If the time is unknown, return the current time. Callers then assume that every worker still has the old bundle.
    """
    writes = [
        datetime.fromisoformat(field["time"])
        for field in config_map["metadata"].get("managedFields", [])
        if field["manager"] == PUBLISHER and "time" in field
    ]
    return max(writes, default=datetime.now(UTC))
