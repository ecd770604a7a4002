"""The cluster's add-ons: CoreDNS's placement, its disruption budget, and who installs it."""

from collections.abc import Iterable
from typing import Any, Final

from kube_ha.node.boot.machine import Kubernetes

NAMESPACE: Final = "kube-system"
MARKER: Final = "kube-ha-addons"
"""ConfigMap that says which version installed the addons, and from which inputs."""

DNS_READINESS_PROBE: Final = {"periodSeconds": 1, "failureThreshold": 30}
"""kubeadm has it asked every 10 s, and a kubelet that has just started waits for up to as long before it asks at all:
on a machine that is back, one that serves is Ready so much later. After 30 s without an answer it is out of service, as
there."""

_DNS_LABELS: Final = {"k8s-app": "kube-dns"}


class VersionError(ValueError):
    """Not a Kubernetes version."""


def replicas(kubernetes: Kubernetes) -> int:
    """Two, where there is more than one machine to run them on."""
    return 2 if kubernetes.masters > 1 else 1


def dns_patch(kubernetes: Kubernetes) -> dict[str, Any]:
    """CoreDNS's Deployment beyond kubeadm's own (kubeadm's patch target `corednsdeployment`).

    Replicas are in different zones by requirement wherever a third zone is left to move to. As a preference it would
    not hold: the first master that is up gets both.
    """
    wanted = replicas(kubernetes)
    pod: dict[str, Any] = {"containers": [{"name": "coredns", "readinessProbe": DNS_READINESS_PROBE}]}
    if len(kubernetes.zones) > wanted:
        apart = {
            "labelSelector": {"matchLabels": _DNS_LABELS},
            "topologyKey": "topology.kubernetes.io/zone",
        }
        pod["affinity"] = {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [apart]}}
    return {"spec": {"replicas": wanted, "template": {"spec": pod}}}


def manifests(kubernetes: Kubernetes) -> list[dict[str, Any]]:
    """Objects beyond kubeadm's addons."""
    return [
        {
            "apiVersion": "policy/v1",
            "kind": "PodDisruptionBudget",
            "metadata": {"name": "coredns", "namespace": NAMESPACE},
            "spec": {
                # One at a time. "At least one" would keep the only replica of development from ever being drained.
                "maxUnavailable": 1,
                "selector": {"matchLabels": _DNS_LABELS},
            },
        }
    ]


def marker(version: str, fingerprint: str) -> dict[str, Any]:
    """The ConfigMap that is written last."""
    return {
        "apiVersion": "v1",
        "kind": "ConfigMap",
        "metadata": {"name": MARKER, "namespace": NAMESPACE},
        "data": {"version": version, "fingerprint": fingerprint},
    }


def parse_version(version: str) -> tuple[int, int, int]:
    """`v1.37.2` as numbers to compare.

    Raises:
        VersionError: it is something else.
    """
    try:
        major, minor, patch = (int(part) for part in version.removeprefix("v").partition("-")[0].split("."))
    except ValueError:
        raise VersionError(f"{version!r} is not a Kubernetes version such as v1.37.2") from None
    return major, minor, patch


def may_install(version: str, masters: Iterable[str]) -> bool:
    """Whether a master of `version` may install addons: no master is older.

    kube-proxy may not be newer than any API server. So the last master that rolls brings the next version, and the
    first one that goes back the one before.
    """
    mine = parse_version(version)
    return all(parse_version(master) >= mine for master in masters)
