"""Encryption of what is secret before it reaches etcd, its disk and its snapshots.

The secret `encryption-at-rest` is `{"key": …}` as long as there was one generation, and `{"key": …, "key1": …, "key2":
…}` afterwards: the key that encrypts, and every one that there ever was by the name that the API server puts before
what it encrypts with it.
"""

import base64
import binascii
import re
from collections.abc import Mapping
from typing import Any, Final

KEY_BYTES: Final = 32
"""The key size of secretbox (XSalsa20 and Poly1305)."""

NAME: Final = re.compile(r"key([1-9][0-9]*)")


def name(number: int) -> str:
    """Of a generation's key, in the configuration and in etcd."""
    return f"key{number}"


def earlier(secret: Mapping[str, Any]) -> dict[str, str]:
    """Name → key of every generation, where there was more than one."""
    return {field: str(key) for field, key in secret.items() if NAME.fullmatch(field)}


def named(secret: Mapping[str, Any]) -> dict[str, str]:
    """Name → key of every generation."""
    return earlier(secret) or {name(1): str(secret["key"])}


def generation(secret: Mapping[str, Any]) -> int:
    """The number of the one that encrypts."""
    return next(int(found.removeprefix("key")) for found, key in named(secret).items() if key == secret["key"])


def render(keys: Mapping[str, str]) -> dict[str, Any]:
    """The API server's EncryptionConfiguration.

    Args:
        keys: name → base64 of 32 bytes. The first one encrypts, the others only read.

    Raises:
        ValueError: a key is not base64 or has another length. The message does not hold the key.
    """
    for key in keys.values():
        check(key)
    return {
        "apiVersion": "apiserver.config.k8s.io/v1",
        "kind": "EncryptionConfiguration",
        "resources": [
            {
                # `kube_ha/cli/rewriting.py` writes anew what is named here.
                "resources": ["secrets"],
                "providers": [
                    {"secretbox": {"keys": [{"name": name, "secret": key} for name, key in keys.items()]}},
                    # Reads what a cluster wrote before it encrypted; nothing is written by it.
                    {"identity": {}},
                ],
            }
        ],
    }


def check(key: str) -> None:
    """Raises `ValueError` where it is no base64 of 32 bytes."""
    try:
        length = len(base64.b64decode(key, validate=True))
    except binascii.Error:
        raise ValueError("encryption-at-rest: the key is not base64; give the base64 of 32 random bytes") from None
    if length != KEY_BYTES:
        raise ValueError(f"encryption-at-rest: the key has {length} bytes; it takes {KEY_BYTES}")
