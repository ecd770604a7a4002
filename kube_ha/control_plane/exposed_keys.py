"""Recognize the keys that kube-ha 0.4.0 and earlier left readable in Pulumi's state. Does no I/O.

Those releases used `RandomBytes`. The official provider makes the value the resource's ID, which is never encrypted.
"""

from collections.abc import Iterable, Mapping
from typing import Any, Final

PKI: Final = "kube-ha:index:Pki"
RANDOM_BYTES: Final = "random:index/randomBytes:RandomBytes"
OUTPUT: Final = "hasExposedKeys"
"""Output of the `Pki` component. Earlier releases did not set it."""

WARNING: Final = (
    "exposed keys: kube-ha 0.4.0 or earlier wrote this cluster's encryption keys to a Pulumi state in plain text."
    " Anyone who can read that state and a snapshot can decrypt the Secrets"
)
ADVICE: Final = "Complete all three steps of `kube-ha rotate-keys --stack {stack}`. See docs/upgrades.md#exposed-keys"


def are_in_use(resources: Iterable[Mapping[str, Any]]) -> bool:
    """Return whether the cluster with these resources still uses an exposed key."""
    outputs = (resource.get("outputs") or {} for resource in resources if resource["type"] == PKI)
    return any(values.get(OUTPUT, "uid" in values) for values in outputs)
