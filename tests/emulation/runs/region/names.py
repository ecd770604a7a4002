"""Emulate a VPC's DNS resolver and DHCP service with dnsmasq."""

from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Final

from tests.emulation.runs.region.listing import Instance
from tests.emulation.runs.region.services import Services

COMMON: Final = ("dnsmasq", "--keep-in-foreground", "--conf-file=/dev/null", "--user=root", "--log-facility=-")


class Resolver:
    """The VPC's DNS resolver. It refuses unknown names and never forwards queries."""

    def __init__(self, services: Services, folder: Path, *, address: str, front: str, domain: str) -> None:
        self._hosts = folder / "hosts"
        self._hosts.mkdir()
        self._hosts_text: str | None = None
        services.start(
            "names",
            *COMMON,
            "--no-hosts",
            "--no-resolv",
            "--bind-interfaces",
            f"--listen-address={address}",
            f"--address=/{domain}/{front}",
            "--local=/internal/",
            # dnsmasq reloads this directory as soon as a file in it changes.
            f"--hostsdir={self._hosts}",
        )

    def set_records(self, records: Mapping[str, Iterable[str]]) -> None:
        lines = "".join(f"{address} {name}\n" for name, addresses in sorted(records.items()) for address in addresses)
        if lines != self._hosts_text:
            self._hosts_text = lines
            (self._hosts / "region").write_text(lines)


def start_dhcp(services: Services, instance: Instance, port: str, gateway: str, resolver: str) -> str:
    """Start a DHCP server on one machine's router port, and return the service's name."""
    name = f"dhcp-{instance.id}"
    services.start(
        name,
        *COMMON,
        "--port=0",
        "--leasefile-ro",
        "--no-ping",
        "--bind-interfaces",
        f"--interface={port}",
        f"--dhcp-range={instance.subnet.network_address},static,{instance.subnet.netmask},1h",
        f"--dhcp-host={instance.mac},{instance.address}",
        f"--dhcp-option=option:router,{gateway}",
        f"--dhcp-option=option:dns-server,{resolver}",
    )
    return name
