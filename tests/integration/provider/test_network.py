"""What a network leaves on the host when it is removed."""

import os
import subprocess

import pytest

from kube_ha.local.provider import netns, network, specs
from kube_ha.local.provider.addresses import Addresses

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="makes network namespaces: needs root")


def links() -> str:
    return subprocess.run(["ip", "-brief", "link"], capture_output=True, text=True, check=True).stdout


def test_the_hosts_link_goes_while_something_still_keeps_the_routers_namespace() -> None:
    addresses = Addresses(specs.Network(name="test-link", cidr="10.253.0.0/16", zones=("a",)))
    network.ensure(addresses)
    try:
        assert addresses.host_interface in links()
        # As the kernel keeps it for a connection whose other end is gone.
        with netns.path(addresses.router_namespace).open():
            network.remove(addresses)
            assert addresses.host_interface not in links()
    finally:
        network.remove(addresses)
