"""`make check` of a load balancer that is a team's own: whether it behaves, as clients of a stack that is up see it."""

import base64
import http.client
import socket
import ssl
import tempfile
import time
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from typing import Final

import yaml

from kube_ha import cluster_tls
from kube_ha.cli import kubeconfig
from kube_ha.cli.finding import Finding, fact, note, problem
from kube_ha.node.boot.machine import Peer
from kube_ha.node.health import API_PORT

PATIENCE_SECONDS: Final = 5.0
TRIES: Final = 3
"""A connection may go to a node that ended a moment ago."""
IDLE_SECONDS: Final = 65.0
"""More than the 50 or 60 s that load balancers come with; after 90 s the API server itself ends a connection."""
CONNECTIONS: Final = 10
"""To each node, where all get as many."""
DETECTION_SECONDS: Final = 7.0
"""Within which a node that is not ready has to be out: so long an API server that ends still serves."""


@dataclass(frozen=True)
class Front:
    """The API's address, and the certificate that is trusted."""

    host: str
    port: int
    tls: ssl.SSLContext

    def __str__(self) -> str:
        return f"{self.host}:{self.port}"

    def connected(self) -> ssl.SSLSocket:
        """A connection to whichever node it leads to. Raises `OSError`."""
        plain = socket.create_connection((self.host, self.port), PATIENCE_SECONDS)
        try:
            return self.tls.wrap_socket(plain, server_hostname=self.host)
        except OSError:
            plain.close()
            raise

    def status(self, path: str) -> int:
        """Of an answer; 0 where none comes."""
        asked = http.client.HTTPSConnection(self.host, self.port, timeout=PATIENCE_SECONDS, context=self.tls)
        try:
            asked.request("GET", path)
            return asked.getresponse().status
        except (OSError, http.client.HTTPException):
            return 0
        finally:
            asked.close()

    def ready(self) -> bool:
        """Whether who answers there can serve."""
        return self.status("/readyz") == http.client.OK


def findings(
    text: str, nodes: Sequence[Peer], *, port: int = API_PORT, idle: float = IDLE_SECONDS
) -> Iterator[Finding]:
    """The findings at the endpoint of a stack's kubeconfig; `port` is that of the nodes."""
    host, own_port = kubeconfig.endpoint(text)
    document = yaml.safe_load(text)
    authority = kubeconfig.authorities(text).decode()
    front = Front(host, own_port, cluster_tls.trusting(authority))
    if (wrong := unreachable(front) or refused(front, authority, document["users"][0]["user"])) is not None:
        yield wrong
        return
    yield fact(f"{front} answers with the API's own certificate, and client certificates pass")
    with ThreadPoolExecutor(1) as pool:
        silence = pool.submit(silent, front, idle)
        yield from shares(front, {node.name: Front(node.address, port, front.tls) for node in nodes})
        yield silence.result()


def unreachable(front: Front) -> Finding | None:
    """Why clients do not reach the API's own certificate."""
    for left in reversed(range(TRIES)):
        try:
            front.connected().close()
        except socket.gaierror:
            return problem(f"{front.host} has no address: enter it into your DNS")
        except ssl.SSLCertVerificationError as error:
            return problem(
                f"{front} answers with another certificate than the API's ({error.verify_message}): TLS ends there, and"
                " client certificates with it; have it pass TCP on as it is (layer 4)"
            )
        except OSError as error:
            if not left:
                return no_api(front, error)
        else:
            break
    return None


def no_api(front: Front, error: object) -> Finding:
    """Of one that no API server answers through."""
    return problem(
        f"{front} leads to no API server that answers ({error}): see that the load balancer runs, that this desk"
        f" reaches it, and that it reaches port {API_PORT} of the nodes that `make balancer` names"
    )


def refused(front: Front, authority: str, user: Mapping[str, str]) -> Finding | None:
    """Whether the administrator is somebody else behind it."""
    tls = cluster_tls.trusting(authority)
    # Python takes them from a file alone, and only its owner reads a temporary one.
    with tempfile.NamedTemporaryFile() as pair:
        pair.write(b"".join(base64.b64decode(user[f"client-{part}-data"]) for part in ("certificate", "key")))
        pair.flush()
        tls.load_cert_chain(pair.name)
    administrator = Front(front.host, front.port, tls)
    status = next(filter(None, (administrator.status("/api/v1/nodes?limit=1") for _ in range(TRIES))), 0)
    if status in (http.client.UNAUTHORIZED, http.client.FORBIDDEN):
        return problem(
            f"{front} does not pass the administrator's certificate on (HTTP {status}): have it pass TCP on as it is"
            " (layer 4)"
        )
    return None if status == http.client.OK else no_api(front, f"HTTP {status}" if status else "no answer")


def shares(front: Front, nodes: dict[str, Front]) -> Iterator[Finding]:
    """Which nodes get connections, and whether those do that are not ready."""
    out = unready(nodes)
    if unseen := len(out) == len(nodes):  # one at least has just answered
        out = []
    if out:
        time.sleep(DETECTION_SECONDS)
    got, failed = count(front, nodes, CONNECTIONS * len(nodes))
    # A node that became ready meanwhile may have connections, and one that ceased to be may have had them.
    out = [name for name in unready(nodes) if name in out]
    yield fact("new connections: " + ", ".join(f"{name} {got[name]}" for name in nodes))
    for name in out:
        if got[name]:
            yield problem(f"{name} is not ready and gets connections: have the load balancer check HTTPS /readyz")
    if failed:
        why = f"while {', '.join(out)} is not ready" if out else "though no node is known to be unready"
        yield problem(
            f"{failed} of {CONNECTIONS * len(nodes)} new connections failed {why}: have it check HTTPS /readyz"
        )
    if missed := [name for name in nodes if not got[name] and name not in out]:
        yield note(
            f"{', '.join(missed)} got none: either the load balancer does not know the node (`make balancer` does),"
            " or it keeps each client at one"
        )
    if unseen:
        yield note("this desk reaches no node itself: it cannot tell whether one that is not ready gets connections")
    elif not out:
        yield note("every node is ready: whether one that is not gets connections, a check tells while one is replaced")


def unready(nodes: dict[str, Front]) -> list[str]:
    """Those that cannot serve, asked directly."""
    with ThreadPoolExecutor(len(nodes)) as pool:
        answers = pool.map(Front.ready, nodes.values())
        return [name for name, ready in zip(nodes, answers, strict=True) if not ready]


def count(front: Front, nodes: dict[str, Front], times: int) -> tuple[Counter[str], int]:
    """How many of so many connections each node got, by its address in its certificate; and how many failed."""
    got, failed = Counter[str](), 0
    for _ in range(times):
        try:
            with front.connected() as connection:
                names = {str(one[1]) for one in (connection.getpeercert() or {}).get("subjectAltName", ())}
        except OSError:
            failed += 1
            continue
        got.update(name for name, node in nodes.items() if node.host in names)
    return got, failed


def silent(front: Front, seconds: float) -> Finding:
    """Whether a connection outlives a silence."""
    asked = http.client.HTTPSConnection(front.host, front.port, timeout=PATIENCE_SECONDS, context=front.tls)
    try:
        for pause in (seconds, 0):
            asked.request("GET", "/readyz")
            asked.getresponse().read()
            time.sleep(pause)
    except (OSError, http.client.HTTPException):
        return problem(
            f"a connection that was silent for {seconds:g} s is gone: raise the load balancer's idle timeout to an"
            " hour, or `kubectl exec` and `kubectl logs --follow` end in the middle"
        )
    finally:
        asked.close()
    return fact(f"a connection that was silent for {seconds:g} s lives on")
