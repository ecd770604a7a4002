"""Loads the generated tables. `python -m kube_ha.offline.tools.component_tables` writes them."""

import json
from functools import cache
from pathlib import Path
from typing import Any, Final

from kube_ha.releases import ETCD, NEWEST, NEXT_MINOR, RELEASES, minor_of

DATA: Final = Path(__file__).parent / "data"

FLAG_COMPONENTS: Final = ("kube-apiserver", "kube-controller-manager", "kube-scheduler")
GATE_COMPONENTS: Final = (*FLAG_COMPONENTS, "kubelet")
MINOR_VERSIONS: Final = {"Kubernetes": tuple(release.minor for release in RELEASES), "etcd": tuple(ETCD)}
"""Supported minor versions of each product, newest first."""


def minor(version: str) -> str:
    return minor_of(version)


def tested_minor(version: str) -> str:
    """Return the minor version whose table applies. The untested next version is checked like the newest tested one."""
    return NEWEST.minor if minor(version) == NEXT_MINOR else minor(version)


@cache
def load(product: str, version: str) -> dict[str, Any]:
    """Return the table of "Kubernetes" or "etcd". Callers share the result, so they must not change it."""
    if tested_minor(version) not in MINOR_VERSIONS[product]:
        raise ValueError(f"kube-ha does not support {product} {version}. Use {' or '.join(MINOR_VERSIONS[product])}")
    return dict(json.loads((DATA / f"{product.lower()}-{tested_minor(version)}.json").read_text()))
