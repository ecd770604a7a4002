"""Tests a user's existing load balancer from a client's point of view, for `kube-ha check` on a deployed stack."""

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
from kube_ha.cli.access import kubeconfig
from kube_ha.node.base.machine import Peer
from kube_ha.node.base.timeouts import API_PORT
from kube_ha.operations.base.finding import Finding, fact, note, problem

TIMEOUT_SECONDS: Final = 5.0
TRIES: Final = 3
"""Number of attempts to connect through the load balancer.

One attempt is not enough, because it may reach a node that has just stopped.
"""
IDLE_SECONDS: Final = 65.0
"""Time for which a test connection stays idle, to check the load balancer's idle timeout.

It is longer than the usual default timeouts of 50 or 60 s, and shorter than the API server's own timeout of 90 s.
"""
CONNECTIONS: Final = 10
"""Number of test connections to open through the load balancer for each control plane node."""
DETECTION_SECONDS: Final = 7.0
"""Time allowed for the load balancer to stop using a node after the node becomes unready.

During shutdown, an API server reports unready and then keeps serving for this long.
"""


@dataclass(frozen=True)
class Endpoint:
    host: str
    port: int
    tls: ssl.SSLContext

    def __str__(self) -> str:
        return f"{self.host}:{self.port}"

    def connect(self) -> ssl.SSLSocket:
        tcp_socket = socket.create_connection((self.host, self.port), TIMEOUT_SECONDS)
        try:
            return self.tls.wrap_socket(tcp_socket, server_hostname=self.host)
        except OSError:
            tcp_socket.close()
            raise

    def status(self, path: str) -> int:
        """Return the HTTP status of a GET request, or 0 if there is no response."""
        connection = http.client.HTTPSConnection(self.host, self.port, timeout=TIMEOUT_SECONDS, context=self.tls)
        try:
            connection.request("GET", path)
            return connection.getresponse().status
        except OSError, http.client.HTTPException:
            return 0
        finally:
            connection.close()

    def is_ready(self) -> bool:
        return self.status("/readyz") == http.client.OK


def findings(
    text: str, nodes: Sequence[Peer], *, port: int = API_PORT, idle: float = IDLE_SECONDS
) -> Iterator[Finding]:
    """Test the user's load balancer, and yield the results.

    `text` is a kubeconfig that points to the load balancer. `port` is the API server port on the nodes.
    """
    host, endpoint_port = kubeconfig.endpoint(text)
    document = yaml.safe_load(text)
    ca_certificate = kubeconfig.ca_certificates(text).decode()
    endpoint = Endpoint(host, endpoint_port, cluster_tls.client_context(ca_certificate))
    if (
        failure := check_handshake(endpoint)
        or check_client_certificate(endpoint, ca_certificate, document["users"][0]["user"])
    ) is not None:
        yield failure
        return
    yield fact(f"the load balancer at {endpoint} passes TLS through correctly, for both server and client certificates")
    with ThreadPoolExecutor(1) as pool:
        idle_test = pool.submit(check_idle_timeout, endpoint, idle)
        yield from check_distribution(
            endpoint, {node.name: Endpoint(node.address, port, endpoint.tls) for node in nodes}
        )
        yield idle_test.result()


def check_handshake(endpoint: Endpoint) -> Finding | None:
    for tries_left in reversed(range(TRIES)):
        try:
            endpoint.connect().close()
        except socket.gaierror:
            return problem(
                f"the load balancer's DNS name {endpoint.host} does not resolve. Add a DNS record for this name"
            )
        except ssl.SSLCertVerificationError as error:
            return problem(
                f"{endpoint} does not present the API server's certificate ({error.verify_message}). The load"
                " balancer terminates TLS, which breaks client certificates. Configure it to forward TCP"
                " unchanged (layer 4)"
            )
        except OSError as error:
            if not tries_left:
                return no_api_problem(endpoint, error)
        else:
            break
    return None


def no_api_problem(endpoint: Endpoint, error: object) -> Finding:
    return problem(
        f"no API server responds through {endpoint} ({error}). Check that the load balancer is running and"
        f" reachable from this workstation. Also check that the load balancer can reach port {API_PORT} on"
        " the nodes that `kube-ha balancer` lists"
    )


def check_client_certificate(endpoint: Endpoint, ca_certificate: str, user: Mapping[str, str]) -> Finding | None:
    tls = cluster_tls.client_context(ca_certificate)
    # Python loads a client certificate only from a file. A temporary file is readable only by its owner.
    with tempfile.NamedTemporaryFile() as pair:
        pair.write(b"".join(base64.b64decode(user[f"client-{part}-data"]) for part in ("certificate", "key")))
        pair.flush()
        tls.load_cert_chain(pair.name)
    administrator = Endpoint(endpoint.host, endpoint.port, tls)
    status = next(filter(None, (administrator.status("/api/v1/nodes?limit=1") for _ in range(TRIES))), 0)
    if status in (http.client.UNAUTHORIZED, http.client.FORBIDDEN):
        return problem(
            f"{endpoint} does not pass the administrator's client certificate through (HTTP {status}). Configure"
            " the load balancer to forward TCP unchanged (layer 4)"
        )
    return None if status == http.client.OK else no_api_problem(endpoint, f"HTTP {status}" if status else "no response")


def check_distribution(endpoint: Endpoint, nodes: dict[str, Endpoint]) -> Iterator[Finding]:
    not_ready = unready_nodes(nodes)
    if no_direct_access := len(not_ready) == len(nodes):  # One node has just responded, so direct access is blocked.
        not_ready = []
    if not_ready:
        time.sleep(DETECTION_SECONDS)
    counts, failed = count_connections(endpoint, nodes, CONNECTIONS * len(nodes))
    # Readiness can change during the test. Judge only nodes that were unready both before and after it.
    not_ready = [name for name in unready_nodes(nodes) if name in not_ready]
    yield fact("new connections: " + ", ".join(f"{name} {counts[name]}" for name in nodes))
    for name in not_ready:
        if counts[name]:
            yield problem(
                f"{name} is not ready, but the load balancer still sends connections to it. Configure the load"
                " balancer with an HTTPS health check on /readyz"
            )
    if failed:
        context = f"while {', '.join(not_ready)} is not ready" if not_ready else "although all nodes appear to be ready"
        yield problem(
            f"{failed} of {CONNECTIONS * len(nodes)} test connections through the load balancer failed"
            f" {context}. Configure the load balancer with an HTTPS health check on /readyz"
        )
    if missed := [name for name in nodes if not counts[name] and name not in not_ready]:
        yield note(
            f"these nodes received no connections from the load balancer: {', '.join(missed)}. Compare the"
            " load balancer's backends with the output of `kube-ha balancer`. Session affinity can also"
            " cause this result"
        )
    if no_direct_access:
        yield note(
            "the load balancer's health checks were not tested, because this workstation cannot reach the nodes"
            " directly"
        )
    elif not not_ready:
        yield note(
            "the load balancer's health checks can be tested only while a node is not ready. To test them,"
            " run `kube-ha check` again while a node is being replaced"
        )


def unready_nodes(nodes: dict[str, Endpoint]) -> list[str]:
    with ThreadPoolExecutor(len(nodes)) as pool:
        answers = pool.map(Endpoint.is_ready, nodes.values())
        return [name for name, ready in zip(nodes, answers, strict=True) if not ready]


def count_connections(endpoint: Endpoint, nodes: dict[str, Endpoint], times: int) -> tuple[Counter[str], int]:
    """Open `times` connections through the load balancer, and return how many reached each node and how many failed.

    The node is identified by the certificate that it presents.
    """
    counts, failed = Counter[str](), 0
    for _ in range(times):
        try:
            with endpoint.connect() as connection:
                names = {str(entry[1]) for entry in (connection.getpeercert() or {}).get("subjectAltName", ())}
        except OSError:
            failed += 1
            continue
        counts.update(name for name, node in nodes.items() if node.host in names)
    return counts, failed


def check_idle_timeout(endpoint: Endpoint, seconds: float) -> Finding:
    connection = http.client.HTTPSConnection(
        endpoint.host, endpoint.port, timeout=TIMEOUT_SECONDS, context=endpoint.tls
    )
    try:
        for pause in (seconds, 0):
            connection.request("GET", "/readyz")
            connection.getresponse().read()
            time.sleep(pause)
    except OSError, http.client.HTTPException:
        return problem(
            f"a test connection through the load balancer was closed after {seconds:g} s of idle time. Raise"
            " the load balancer's idle timeout to one hour. Otherwise, idle sessions of `kubectl exec` and"
            " `kubectl logs --follow` will be disconnected"
        )
    finally:
        connection.close()
    return fact(f"the load balancer kept an idle connection open for {seconds:g} s")
