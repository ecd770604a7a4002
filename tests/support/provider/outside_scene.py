"""A network of the local cloud on a host of its own, beside an internet of one machine: `python -m` this, in new
network and mount namespaces. Prints what a machine of the network sees, as JSON.
"""

import http.server
import json
import socket
import subprocess
import sys
import threading
import urllib.request
from contextlib import suppress
from ipaddress import IPv4Address
from pathlib import Path
from typing import Final

from kube_ha.local.provider import egress, netns, network
from kube_ha.local.provider.addresses import Addresses
from kube_ha.local.provider.commands import ip, run
from kube_ha.local.provider.specs import Network, Slot

HOST: Final = "198.51.100.1"
WORLD: Final = "198.51.100.2"
CREDENTIALS: Final = "169.254.170.2"
PAGE: Final = b"the outside"
PLACE: Final = Network(name="outside-test", cidr="10.199.0.0/16", zones=("zone-a",))
MACHINE: Final = Slot(machine="worker-1", zone="zone-a", address=IPv4Address("10.199.1.41"))


class Page(http.server.BaseHTTPRequestHandler):
    """A web server that says who asked."""

    def do_GET(self) -> None:
        self.send_response(200)
        self.end_headers()
        self.wfile.write(PAGE + b" to " + self.client_address[0].encode())

    def log_message(self, *_: object) -> None:
        """Say nothing."""


def make_host(folder: Path) -> None:
    """A host that forwards nothing, as Docker has it, and asks a name server on its own loopback."""
    run("mount", "-t", "tmpfs", "none", str(netns.FOLDER))
    resolving = folder / "resolv.conf"
    resolving.write_text("nameserver 127.0.0.53\n")
    run("mount", "--bind", str(resolving), "/etc/resolv.conf")
    run("iptables", "--policy", "FORWARD", "DROP")
    netns.add("world")
    ip(None, ["link set lo up", "link add world type veth peer name eth0 netns world"])
    ip(None, [f"address add {HOST}/24 dev world", "link set world up", f"route add {CREDENTIALS} via {WORLD}"])
    ip("world", [f"address add {WORLD}/24 dev eth0", f"address add {CREDENTIALS}/32 dev lo", "link set eth0 up"])


def serve() -> None:
    """The world's web server, and the host's resolver, which gives every name the world's address."""
    server = netns.run_inside("world", lambda: http.server.ThreadingHTTPServer(("", 80), Page))
    threading.Thread(target=server.serve_forever, daemon=True).start()
    names = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    names.bind(("127.0.0.53", 53))
    threading.Thread(target=answer, args=(names,), daemon=True).start()


def answer(names: socket.socket) -> None:
    """Answer each question with the same address."""
    while True:
        question, asker = names.recvfrom(512)
        head = question[:2] + b"\x81\x80\0\1\0\1\0\0\0\0"
        record = b"\xc0\x0c\0\1\0\1\0\0\0\x3c\0\4" + socket.inet_aton(WORLD)
        names.sendto(head + question[12:] + record, asker)


def resolved(server: str) -> str:
    """The address of web.example, as a machine asks for it."""
    question = b"\0\7\1\0\0\1\0\0\0\0\0\0" + b"\3web\7example\0" + b"\0\1\0\1"
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as asking:
        asking.settimeout(5)
        asking.sendto(question, (server, 53))
        return socket.inet_ntoa(asking.recv(512)[-4:])


def page(address: str) -> str:
    """What a web server says; empty where there is no way to it."""
    with suppress(OSError), urllib.request.urlopen(f"http://{address}/", timeout=5) as found:
        return str(found.read().decode())
    return ""


def main(folder: Path) -> None:
    """Make it, look, and remove the network again."""
    make_host(folder)
    serve()
    before = rules()
    addresses = Addresses(PLACE)
    network.ensure(addresses)
    network.plug(addresses, MACHINE)
    machine, gateway = addresses.machine_namespace(MACHINE.machine), str(addresses.zones["zone-a"].gateway)
    seen = {
        "name": netns.run_inside(machine, lambda: resolved(gateway)),
        "page": netns.run_inside(machine, lambda: page(WORLD)),
        "credentials": netns.run_inside(machine, lambda: page(CREDENTIALS)),
        "credentials of the host": page(CREDENTIALS),
        "changed rules": rules() != before,
    }
    network.remove(addresses)
    pattern = str(netns.path(addresses.router_namespace))
    left = subprocess.run(["pgrep", "--full", f"{egress.COMMAND}.*{pattern}"], check=False, capture_output=True)
    print(json.dumps({**seen, "left": left.stdout.decode()}))


def rules() -> str:
    """All that the host's firewall and router are told."""
    return run("nft", "list", "ruleset") + Path("/proc/sys/net/ipv4/ip_forward").read_text()


if __name__ == "__main__":
    main(Path(sys.argv[1]))
