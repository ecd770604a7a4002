"""Instances for tests of the emulated region."""

from ipaddress import IPv4Network
from typing import Any

from tests.emulation.runs.region.listing import Instance

SUBNET = IPv4Network("10.77.16.0/20")


def instance(number: int, **overrides: Any) -> Instance:
    """Return an instance with the address 10.77.17.<number>."""
    address = f"10.77.17.{number}"
    defaults: dict[str, Any] = {
        "id": f"i-{number:017x}",
        "name": f"machine-{number}",
        "mac": f"02:00:00:00:00:{number:02x}",
        "address": address,
        "addresses": (address,),
        "subnet": SUBNET,
        "security_groups": (),
        "checks_source": True,
        "pods": (),
        "volumes": (),
    }
    return Instance(**{**defaults, **overrides})
