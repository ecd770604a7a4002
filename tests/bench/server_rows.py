"""Measure the first `up` of three plain Debian servers behind a bastion, and the bytes that they receive."""

import json
from collections.abc import Iterator
from contextlib import contextmanager
from statistics import mean
from typing import Final

from tests.bench.checkout import STACK, Checkout
from tests.bench.samples import RECEIVED, Values
from tests.support.hosts.cluster import HostsCluster
from tests.support.hosts.fixtures import add_three
from tests.support.hosts.site import Site

MIB: Final = 1 << 20
UPLOAD_STARTED_MIB: Final = 20
MARKER: Final = "has-servers"
"""Name of a file that exists while a checkout has servers, so that the next run can remove those of a killed run."""


@contextmanager
def servers(checkout: Checkout) -> Iterator[Site]:
    """Boot three servers, and declare a stack for them."""
    site = Site()
    (checkout.folder / MARKER).touch()
    try:
        site.open()
        checkout.forget_stack()
        cluster = HostsCluster(site, checkout.clone, STACK)
        add_three(cluster)
        cluster.declare()
        yield site
    finally:
        site.close()
        (checkout.folder / MARKER).unlink()


def remove_leftovers(checkout: Checkout) -> None:
    if (checkout.folder / MARKER).exists():
        Site().close()


def counted_mib(site: Site, port: str, direction: str) -> float:
    """Return the traffic of one of the bastion's ports, with all protocol overhead."""
    [link] = json.loads(site.ip("-json", "-statistics", "link", "show", "dev", port))
    return int(link["stats64"][direction]["bytes"]) / MIB


def prepare(checkout: Checkout) -> None:
    """Let the revision download and pack the servers' files, as it does once on each workstation.

    Only `up` does that, so run it until its upload starts.
    """
    with servers(checkout) as site:
        checkout.run("prepare", "up", "--yes", until=lambda: counted_mib(site, "uplink", "rx") > UPLOAD_STARTED_MIB)


def measure(checkout: Checkout) -> Values:
    """Return the times and the traffic. A server's count also includes what the other servers have sent to it."""
    with servers(checkout) as site:
        times = checkout.run("servers", "up", "--yes").times
        received = mean(counted_mib(site, server.port, "tx") for server in site.servers.values())
        sent = counted_mib(site, "uplink", "rx")
        checkout.run("health", "status", "--wait", "--timeout", "600")
    return {**times, RECEIVED: received, "MiB sent by the workstation": sent}
