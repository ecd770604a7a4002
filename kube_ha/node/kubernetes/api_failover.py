"""Has the clients on a node leave an API server that is gone: those that reach it by the Service `kubernetes`.

Kubernetes takes an API server whose machine vanished out of that Service after 11 to 25 s, and leaves the connections
to it as they are: a client in a pod notices after up to 45 s. So each node asks every API server whether its kernel
still shakes hands. While one does not, new connections go to the others, and the node forgets how it translated those
to it: what a client sends over one of them then reaches another API server, which resets it, and a connection that was
not made yet is made there. Clients that only listen are asked whether they live, and what they answer does the same.

While all answer, nothing on the node is other than Kubernetes has it. A change holds for `HOLDS_SECONDS`, and so
ends with this program. It is one file for masters and workers, and runs alone: only the standard library.
"""

import errno
import http.client
import json
import select
import socket
import ssl
import struct
import subprocess
import sys
import threading
import time
from collections.abc import Collection, Iterator, Sequence
from contextlib import ExitStack, suppress
from typing import Final

CERTIFICATE: Final = "/var/lib/kubelet/pki/kubelet-client-current.pem"
AUTHORITY: Final = "/etc/kubernetes/pki/ca.crt"
"""A kubelet may read where the API servers are."""
PORT: Final = 443
LIST: Final = "/api/v1/namespaces/default/endpoints/kubernetes"
LIST_SECONDS: Final = 20.0
RETRY_SECONDS: Final = 5.0
REMEMBERED_SECONDS: Final = 60.0
"""For longer than clients with a connection to it would take to notice, one that left the list is still asked."""

KNOWN: Final = "where API servers are is known"

PAUSE_SECONDS: Final = 0.5
HURRY_SECONDS: Final = 0.1
"""Between two questions; the second while one was not answered."""
HANDSHAKE_SECONDS: Final = 0.25
FAILURES: Final = 3
"""In a row, before an API server is taken for gone. It is a kernel that answers, however busy the machine is."""
RETURN_SECONDS: Final = 10.0
"""For so long one that was gone must have answered: it listens before it is ready."""

TABLE: Final = "kube-ha-api-failover"
HOLDS_SECONDS: Final = 6
RENEW_SECONDS: Final = 2
"""It takes 25 ms of a core."""

Server = tuple[str, int]
"""Address and port."""


class Servers:
    """The API servers, and which of them are gone."""

    def __init__(self) -> None:
        self._listed: dict[Server, float] = {}
        self._failures: dict[Server, int] = {}
        self._unwell: dict[Server, float] = {}

    def take(self, found: Collection[Server], now: float) -> None:
        """Take over the list that Kubernetes has; an empty one says nothing."""
        if found:
            kept = {server: at for server, at in self._listed.items() if now - at < REMEMBERED_SECONDS}
            self._listed = kept | dict.fromkeys(found, now)

    def known(self) -> list[Server]:
        """Those to ask: all that are listed, and were lately."""
        return list(self._listed)

    def judge(self, answered: Collection[Server], now: float) -> None:
        """Take over which of those known have answered."""
        self._failures = {
            server: 0 if server in answered else self._failures.get(server, 0) + 1 for server in self._listed
        }
        self._unwell |= {server: now for server, failures in self._failures.items() if failures >= FAILURES}
        self._unwell = {server: at for server, at in self._unwell.items() if now - at < RETURN_SECONDS}

    def doubted(self) -> bool:
        """Whether one may be gone, or not."""
        return any(0 < failures < FAILURES for failures in self._failures.values())

    def gone(self) -> set[Server]:
        """Those whose connections end."""
        return {server for server, failures in self._failures.items() if failures >= FAILURES}

    def serving(self) -> list[Server]:
        """Those that new connections go to; none where Kubernetes' own choice is as good."""
        newest = max(self._listed.values(), default=0.0)
        return [server for server, at in self._listed.items() if at == newest and server not in self._unwell] * bool(
            self._unwell
        )


def rules(service: str, serving: Sequence[Server]) -> str:
    """An nftables script: new connections to the Service go to those that serve, before kube-proxy has its say."""
    numbered = ", ".join(f"{number} : {address} . {port}" for number, (address, port) in enumerate(serving))
    return f"""\
table ip {TABLE}
delete table ip {TABLE}
table ip {TABLE} {{
  set service {{
    type ipv4_addr
    timeout {HOLDS_SECONDS}s
    elements = {{ {service} }}
  }}
  chain serving {{
    meta l4proto tcp dnat ip to numgen random mod {len(serving)} map {{ {numbered} }}
  }}
  chain questions {{
    type filter hook output priority raw
    ip saddr @service tcp sport {PORT} notrack
  }}
  chain prerouting {{
    type nat hook prerouting priority -110
    ip daddr @service tcp dport {PORT} goto serving
  }}
  chain output {{
    type nat hook output priority -110
    ip daddr @service tcp dport {PORT} goto serving
  }}
}}
"""


def answering(servers: Collection[Server], seconds: float = HANDSHAKE_SECONDS) -> set[Server]:
    """Those whose kernel completes a TCP handshake within so long, all asked at once.

    None of them learns of it: the handshake's last packet is held back, and a reset sent in its place.
    """
    until, found = time.monotonic() + seconds, set()
    with ExitStack() as stack:
        asked, poll = {}, select.poll()
        for server in servers:
            one = stack.enter_context(socket.socket())
            one.setblocking(False)
            one.setsockopt(socket.IPPROTO_TCP, socket.TCP_QUICKACK, 0)
            one.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            if one.connect_ex(server) in (0, errno.EINPROGRESS):
                asked[one.fileno()] = one, server
                poll.register(one, select.POLLOUT)
        while asked and (ready := poll.poll(max(until - time.monotonic(), 0) * 1000)):
            for descriptor, _ in ready:
                one, server = asked.pop(descriptor)
                poll.unregister(descriptor)
                if one.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR) == 0:
                    found.add(server)
                # Not at the end: after 0.2 s the kernel would send what it holds back.
                one.close()
    return found


class Conntrack:
    """The node's translated connections (nfnetlink, linux/netfilter/nfnetlink_conntrack.h)."""

    NETLINK_NETFILTER, GET, DELETE = 12, 0x101, 0x102
    REQUEST, ACK, DUMP = 0x1, 0x4, 0x300
    ERROR, DONE = 2, 3
    ORIGINAL, REPLY, STATUS, FILTER = 1, 2, 3, 25
    ADDRESSES, PORTS, SOURCE, DESTINATION, SOURCE_PORT, ORIGINAL_FLAGS = 1, 2, 1, 2, 2, 1
    ANSWERED = 0x2
    NESTED = 0x8000

    def forget(self, service: str, gone: Collection[str]) -> list[Server]:
        """Drop those that were made to `service` and went to an address that is gone; clients that had one.

        Raises:
            OSError: the kernel refuses.
        """
        wanted, found, clients = socket.inet_aton(service), [], []
        # Kernels before 5.8 overlook the filter, and list all.
        to_service = self._attribute(self.ADDRESSES, self._attribute(self.DESTINATION, wanted))
        flags = self._attribute(self.ORIGINAL_FLAGS, struct.pack("=I", self.DESTINATION))
        only = self._attribute(self.ORIGINAL, to_service) + self._attribute(self.FILTER, flags)
        for body in self._ask(self.GET, self.DUMP, only):
            entry = dict(self._attributes(body[4:]))
            original, reply = (dict(self._attributes(entry[way])) for way in (self.ORIGINAL, self.REPLY))
            made, answers = (dict(self._attributes(one[self.ADDRESSES])) for one in (original, reply))
            if made.get(self.DESTINATION) != wanted or socket.inet_ntoa(answers[self.SOURCE]) not in gone:
                continue
            found.append(entry[self.ORIGINAL])
            if struct.unpack("!I", entry[self.STATUS])[0] & self.ANSWERED:
                (port,) = struct.unpack("!H", dict(self._attributes(original[self.PORTS]))[self.SOURCE_PORT][:2])
                clients.append((socket.inet_ntoa(made[self.SOURCE]), port))
        for one in found:
            with suppress(FileNotFoundError):
                list(self._ask(self.DELETE, self.ACK, self._attribute(self.ORIGINAL, one)))
        return clients

    def _attribute(self, kind: int, content: bytes) -> bytes:
        nested = self.NESTED if len(content) > 4 else 0
        return struct.pack("=HH", 4 + len(content), kind | nested) + content + bytes(-len(content) % 4)

    def _attributes(self, content: bytes) -> Iterator[tuple[int, bytes]]:
        while len(content) >= 4:
            length, kind = struct.unpack_from("=HH", content)
            yield kind & 0x3FFF, content[4:length]
            content = content[length + 3 & ~3 :]

    def _ask(self, kind: int, flags: int, attributes: bytes) -> Iterator[bytes]:
        body = struct.pack("=BBH", socket.AF_INET, 0, 0) + attributes
        with socket.socket(socket.AF_NETLINK, socket.SOCK_DGRAM, self.NETLINK_NETFILTER) as kernel:
            kernel.settimeout(2)
            kernel.send(struct.pack("=IHHII", 16 + len(body), kind, self.REQUEST | flags, 0, 0) + body)
            while True:
                answer = kernel.recv(1 << 18)
                while answer:
                    length, said = struct.unpack_from("=IH", answer)
                    if said == self.ERROR and (number := -struct.unpack_from("=i", answer, 16)[0]):
                        raise OSError(number, "conntrack")
                    if said in (self.ERROR, self.DONE):
                        return
                    yield answer[16:length]
                    answer = answer[length + 3 & ~3 :]


def question(service: str, client: Server) -> bytes:
    """A packet that asks a client's kernel whether its connection to `service` lives, as TCP's keepalive does.

    It acknowledges what was never sent, so that the answer says where the connection is. (Samba's CTDB has clients
    notice a takeover by the same, its "tickle ACK".)
    """
    ends, acknowledges = socket.inet_aton(service) + socket.inet_aton(client[0]), 0x10
    segment = struct.pack("!HHIIBBHHH", PORT, client[1], 0, 0, 5 << 4, acknowledges, 0, 0, 0)
    total = sum(struct.unpack("!16H", ends + struct.pack("!HH", socket.IPPROTO_TCP, len(segment)) + segment))
    checksum = ~(total % 0xFFFF) & 0xFFFF
    header = struct.pack("!BBHHHBBH", 5 | 4 << 4, 0, 20 + len(segment), 0, 0, 64, socket.IPPROTO_TCP, 0)
    return header + ends + segment[:16] + struct.pack("!H", checksum) + segment[18:]


def listed(service: str) -> list[Server]:
    """The API servers' addresses as Kubernetes lists them.

    Raises:
        OSError, ValueError, http.client.HTTPException: it does not say.
    """
    tls = ssl.create_default_context(cafile=AUTHORITY)
    tls.load_cert_chain(CERTIFICATE)
    connection = http.client.HTTPSConnection(service, PORT, timeout=RETRY_SECONDS, context=tls)
    try:
        connection.request("GET", LIST)
        answer = connection.getresponse()
        if answer.status != http.client.OK:
            raise ValueError(f"{LIST}: {answer.status} {answer.reason}")
        subsets = json.load(answer).get("subsets") or ()
    finally:
        connection.close()
    return [(one["ip"], port["port"]) for part in subsets for one in part["addresses"] for port in part["ports"]]


class Failover:
    """Of the clients that use the Service at one address."""

    def __init__(self, service: str) -> None:
        self.servers = Servers()
        self._service = service
        self._serving: list[Server] = []
        self._changed_at = 0.0

    def read(self) -> None:
        """Read the list for ever; apart from the questions, which must not wait for it."""
        said = ""
        while True:
            try:
                self.servers.take(listed(self._service), time.monotonic())
                problem = ""
            except (OSError, ValueError, KeyError, http.client.HTTPException) as error:
                problem = f"where API servers are cannot be read: {error}"
            if problem != said:
                print(problem or KNOWN, flush=True)
                said = problem
            time.sleep(RETRY_SECONDS if problem else LIST_SECONDS)

    def look(self) -> None:
        """Ask once, and do what follows.

        Raises:
            OSError, subprocess.SubprocessError: the kernel or nftables refused.
        """
        before, now = self.servers.gone(), time.monotonic()
        self.servers.judge(answering(self.servers.known()), now)
        for address, port in before ^ self.servers.gone():
            back = (address, port) in before
            print(f"API server {address}:{port} {'answers again' if back else 'is gone'}", flush=True)
        serving = self.servers.serving()
        if serving and (serving != self._serving or now - self._changed_at > RENEW_SECONDS):
            self._change(serving)
            self._changed_at = now
        self._serving = serving

    def _change(self, serving: Sequence[Server]) -> None:
        """Have clients use these."""
        script = rules(self._service, serving)
        subprocess.run(["nft", "--file", "-"], input=script, text=True, check=True, timeout=HOLDS_SECONDS)
        clients = Conntrack().forget(self._service, {address for address, _ in self.servers.gone()})
        with socket.socket(socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_RAW) as raw:
            for client in clients:
                raw.sendto(question(self._service, client), (client[0], 0))


def main(service: str) -> None:
    """Look after the clients of `service`, the address of the Service `kubernetes`, for ever."""
    failover = Failover(service)
    threading.Thread(target=failover.read, daemon=True).start()
    while True:
        try:
            failover.look()
        except (OSError, subprocess.SubprocessError) as error:
            print(f"clients go where kube-proxy sends them: {error}", flush=True)
        time.sleep(HURRY_SECONDS if failover.servers.doubted() else PAUSE_SECONDS)


if __name__ == "__main__":
    main(sys.argv[1])
