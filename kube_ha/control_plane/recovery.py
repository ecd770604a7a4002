"""Parse another cluster's recovery keys, which a stack needs to restore that cluster's snapshot.

`kube-ha recovery-keys` exports the keys. `kube-ha adopt-keys` stores them in the stack's secret `recovery:keys`. The
secret must be set before the first update and kept for the life of the stack.
"""

import json
from collections.abc import Mapping
from typing import Any, Final

from kube_ha.node.keys import encryption

COPIED: Final = "recovery/keys.json"
"""Object key of the recovery keys in a backup copy. It is outside `clusters/`, so replication cannot overwrite it."""
NAMESPACE: Final = "recovery"
NAME: Final = "keys"

ENCRYPTION: Final = "encryption-at-rest"
FIRST_UNEXPOSED: Final = "firstUnexposed"
"""Field of the encryption secret with the first generation that was never readable in a Pulumi state."""

FIELDS: Final[Mapping[str, tuple[str, ...]]] = {
    ENCRYPTION: ("key",),
    "front-proxy-ca": ("certificate", "key"),
    "kubernetes-ca": ("certificate", "key"),
    "service-account": ("public", "key"),
}
"""Maps each secret in a recovery keys file to the JSON fields that it must have.

The etcd CAs are not included, because a new cluster's etcd members get new certificates.
"""


class RecoveryKeysError(ValueError):
    """The input is not valid output of `kube-ha recovery-keys`. The message never contains a key."""


def parse(text: str | None) -> Mapping[str, Mapping[str, str]]:
    if text is None:
        return {}
    try:
        document: Any = json.loads(text)
    except ValueError:
        raise RecoveryKeysError(
            "the recovery keys are not valid JSON. Export the keys with `kube-ha recovery-keys`"
        ) from None
    missing = [
        f"{name}.{field}"
        for name, fields in FIELDS.items()
        for field in fields
        if not (
            isinstance(document, dict) and isinstance(document.get(name), dict) and str(document[name].get(field) or "")
        )
    ]
    if missing:
        raise RecoveryKeysError(
            f"the recovery keys lack these fields: {', '.join(missing)}. Export the keys again with `kube-ha"
            " recovery-keys`"
        )
    keys = {name: {field: str(document[name][field]) for field in fields} for name, fields in FIELDS.items()}
    keys[ENCRYPTION] |= encryption.numbered_keys(document[ENCRYPTION])
    if (first := str(document[ENCRYPTION].get(FIRST_UNEXPOSED))).isdecimal():
        keys[ENCRYPTION][FIRST_UNEXPOSED] = first
    if keys[ENCRYPTION]["key"] not in encryption.keys_by_name(keys[ENCRYPTION]).values():
        raise RecoveryKeysError(
            f"the recovery keys are inconsistent: the field `{ENCRYPTION}.key` does not match any of the"
            " numbered encryption keys in the same file. Export the keys again with `kube-ha recovery-keys`"
        )
    return keys


def generation(keys: Mapping[str, Mapping[str, str]]) -> int:
    """Return the version number (generation) of the service account and Secret encryption keys in `keys`.

    `keys` holds another cluster's recovery keys. Each key rotation in that cluster increased the number.
    """
    return encryption.generation(keys[ENCRYPTION])
