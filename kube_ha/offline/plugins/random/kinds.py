"""Resource types of the mock random provider: IDs, bytes, passwords and UUIDs."""

import os
import secrets
import string
import time
from base64 import b64encode, urlsafe_b64encode
from uuid import UUID

from kube_ha.offline.plugins.mock_provider import Kind, Properties

LEDGER_VARIABLE = "KUBE_HA_LEDGER"
"""Name of the environment variable that points to the mock providers' state folder.

The variable is set only in runs against an emulated cloud.
"""

OLD_TIMESTAMP_MS = 1_577_836_800_000
"""Fixed timestamp for version 7 UUIDs in an emulated cloud: 2020-01-01, in Unix milliseconds.

The Pulumi program uses such a UUID to record when it enabled cloud APIs. It waits if they were enabled recently. An old
timestamp skips that wait.
"""


def _length(inputs: Properties, name: str = "length") -> int:
    if (length := int(inputs[name])) < 1:
        raise ValueError(f"{name} is {length}, but it must be at least 1")
    return length


def make_id(inputs: Properties) -> Properties:
    raw = secrets.token_bytes(_length(inputs, "byteLength"))
    url = urlsafe_b64encode(raw).decode().rstrip("=")
    prefix = str(inputs.get("prefix", ""))
    return {
        "id": url,
        "hex": prefix + raw.hex(),
        "dec": prefix + str(int.from_bytes(raw)),
        "b64Std": prefix + b64encode(raw).decode(),
        "b64Url": prefix + url,
    }


def make_bytes(inputs: Properties) -> Properties:
    raw = secrets.token_bytes(_length(inputs))
    # The official provider also uses the value as the ID, which Pulumi never encrypts.
    return {"id": b64encode(raw).decode(), "hex": raw.hex(), "base64": b64encode(raw).decode()}


def make_password(inputs: Properties) -> Properties:
    classes = {
        "lower": string.ascii_lowercase,
        "upper": string.ascii_uppercase,
        "numeric": string.digits,
        "special": "!@#$%&*()-_=+[]{}<>:?",
    }
    alphabet = "".join(letters for name, letters in classes.items() if inputs.get(name, True))
    if not alphabet:
        raise ValueError(
            "cannot generate a password, because all character classes are disabled. Set one of these inputs to"
            f" true: {', '.join(classes)}"
        )
    # The state holds the official defaults, so that the official provider finds no reason for a replacement.
    return {
        "id": "none",
        "result": "".join(secrets.choice(alphabet) for _ in range(_length(inputs))),
        "number": inputs.get("numeric", True),
        **{name: inputs.get(name, True) for name in classes},
        **{f"min{name.title()}": 0 for name in classes},
    }


def make_uuid7(inputs: Properties) -> Properties:
    """Create a version 7 UUID: the time in milliseconds followed by random bits (RFC 9562)."""
    random_bits = int.from_bytes(secrets.token_bytes(10))
    # In an emulated cloud, use an old timestamp so that the program does not wait for newly enabled APIs.
    now = OLD_TIMESTAMP_MS if LEDGER_VARIABLE in os.environ else time.time_ns() // 1_000_000
    uuid = UUID(int=now << 80 | random_bits & ~(0xF << 76) & ~(0b11 << 62) | 7 << 76 | 0b10 << 62)
    return {"id": str(uuid), "result": str(uuid)}


KINDS = {
    "random:index/randomId:RandomId": Kind(frozenset({"byteLength", "keepers", "prefix"}), make_id),
    "random:index/randomBytes:RandomBytes": Kind(frozenset({"length", "keepers"}), make_bytes),
    "random:index/randomPassword:RandomPassword": Kind(
        frozenset({"length", "keepers", "lower", "upper", "numeric", "special"}), make_password
    ),
    "random:index/randomUuid7:RandomUuid7": Kind(frozenset({"keepers"}), make_uuid7),
}
