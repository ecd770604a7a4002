"""Mocks of Hetzner Cloud's resources, which have numeric IDs."""

from zlib import crc32

from kube_ha.testing.resources import Properties


def create(type_: str, name: str, inputs: Properties, provider: Properties) -> tuple[str, Properties]:
    number = crc32(f"{type_}{name}".encode())
    return str(number), dict.fromkeys(("ipv4", "ipv4Address"), f"198.19.{number % 256}.{number % 251 + 1}")
