"""Health check intervals, failure thresholds and shutdown timeouts.

Rendered configuration, cloud load balancers, policies and tests all use these constants. "Measured" values come from
three control plane nodes and three etcd members on one host, with probes every 100 ms and faults of 20 s.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Final

from kube_ha.node import platforms

API_PORT: Final = 6443

READINESS_PATH: Final = "/readyz"
"""Health check path for all load balancers. Unlike a TCP check, it fails while a node cannot serve requests."""

AGENT_PORT: Final = 9900

LEADER_PORT: Final = 2383
"""Port on which a control plane node reports whether its etcd has a leader.

Load balancers use the report to skip a node whose etcd has none.
"""

LEADER_CHECK_MILLISECONDS: Final = 200
"""Interval at which load balancers ask each control plane node, on `LEADER_PORT`, whether its etcd has a leader."""


@dataclass(frozen=True, kw_only=True)
class Check:
    """Timing of a health check. A target becomes healthy or unhealthy after `threshold` equal results in a row."""

    interval_seconds: float
    threshold: int

    @property
    def detection_seconds(self) -> float:
        """Maximum time until an unresponsive target stops receiving new connections."""
        return self.interval_seconds * self.threshold


@dataclass(frozen=True, kw_only=True)
class Haproxy:
    """HAProxy health check settings, named as in its configuration. All times are in milliseconds."""

    inter: int
    fastinter: int
    downinter: int
    rise: int
    fall: int
    timeout_check: int
    timeout_connect: int
    retries: int
    errors: int | None = None
    """Number of failed connections in a row after which HAProxy marks a server down immediately.

    With None, only health checks mark a server down.
    """


FRONT: Final = Haproxy(
    inter=500, fastinter=200, downinter=500, rise=2, fall=3,
    # A 500 ms timeout marks healthy nodes down under CPU load (measured). `/readyz` responds within ETCD_READY_SECONDS
    # even if etcd does not. An API server that hangs during a check is removed 0.6 s after this timeout (measured: with
    # 2500, requests failed for up to 3.0 s).
    timeout_check=1500,
    # With `redispatch 1`, each retry goes to another node, so a new connection is delayed by this timeout but not lost.
    # Zones are a few milliseconds apart, and the kernel accepts connections however busy the node is. For a check, the
    # timeout also covers the TLS handshake, so three slow handshakes in a row remove a node.
    timeout_connect=100,
    retries=5,
    # This detects a dead node before a check does, so its clients are disconnected after 0.5 s instead of 1.5 s.
    errors=3,
)  # fmt: skip
"""HAProxy settings for the load balancer's health checks of the control plane nodes, which use `GET /readyz`."""

ETCD_PROXY: Final = Haproxy(
    inter=300, fastinter=150, downinter=300, rise=3, fall=2, timeout_check=250, timeout_connect=250, retries=3
)
"""HAProxy settings for the local etcd proxy's health checks of the etcd members. Each check is a serializable read.

With these settings, API requests fail for about 1 s after a member fails. Without the proxy, when `--etcd-servers`
lists all members, they fail for 10 s (measured).
"""

LOAD_BALANCER: Final[Mapping[str, Check]] = {
    "local": Check(interval_seconds=FRONT.inter / 1000, threshold=FRONT.fall),
    **{
        cloud: Check(interval_seconds=platform.health_check[0], threshold=platform.health_check[1])
        for cloud, platform in platforms.PLATFORMS.items()
        if platform.health_check
    },
    # This is the shortest interval that a Standard Load Balancer allows.
    "azure": Check(interval_seconds=5, threshold=2),
    "gcp": Check(interval_seconds=2, threshold=2),
}
"""Maps each cloud to the interval and threshold of its load balancer's `/readyz` check."""

PROBE: Final = Check(interval_seconds=5, threshold=2)
"""Interval and threshold for the user's health check script (`loadBalancer.probe`). The interval is also its timeout.
"""

VRRP_ADVERTISEMENT_SECONDS: Final = 0.15
"""Interval between the VRRP advertisements of the load balancer machine that holds the virtual IP address.

A failover takes three intervals plus a short skew time, which is 0.46 s in total. With an interval of 1 s, a failover
would take 3 to 4 s.
"""

DRAIN_SECONDS: Final = 60
"""Time that a stopping API server allows for requests in progress: its default `--request-timeout`."""

STOPPED_API_SERVER_SECONDS: Final = 10
"""Time that a system shutdown waits for the API server to exit.

The wait starts after the server's `--shutdown-delay-duration`. The server exits 2 s after its last request (measured).
Requests that are still running after the wait are lost. A longer wait would not help, because some clouds power off the
machine by then.
"""

ETCD_READY_SECONDS: Final = 1
"""Time that an API server's `/readyz` check waits for etcd. It is longer than an etcd leader election.

By default, `/readyz` waits 2 s in each of its two etcd checks. A node whose etcd member is partitioned then keeps
receiving traffic for up to 10 s (measured).
"""

START_SECONDS: Final = 240
"""Time that a control plane component may take to start before the kubelet restarts it."""

HTTP2_IDLE_SECONDS: Final = 5
"""Idle time after which a client pings its HTTP/2 connection to an API server.

The ping has the same timeout, so the client detects a dead API server after 10 s. With the defaults, a kubelet needs 45
s. That is close to the 50 s after which Kubernetes marks a Node NotReady by default.
"""

NODE_SILENT_SECONDS: Final = 20
"""Time without a kubelet heartbeat after which a Node's pods are removed from Services.

This is four heartbeat intervals. It is also twice the time that a kubelet needs to detect a dead API server. The
Kubernetes default is 50 s. With it, losing one of a Service's two pods made half of the new connections fail for 45 s.
"""

LAUNCH_SECONDS: Final = 600
"""Time in which a new cloud instance must start its agent, or become a Ready worker. Otherwise it is replaced."""
OUTDATED_LAUNCH_SECONDS: Final = 180
"""Time in which an instance must start if its template is already outdated, as after the revert of a bad image."""

NODE_GONE_SECONDS: Final = 3600
"""Time without a heartbeat before a control plane Node's machine is considered permanently lost."""


def shutdown_delay_seconds(cloud: str) -> int:
    """Return how long a stopping API server keeps serving while its `/readyz` fails.

    This is the time that the cloud's load balancer needs to detect the failure, plus 5 s.

    Raises:
        ValueError: The cloud has no known load balancer check.
    """
    if cloud not in LOAD_BALANCER:
        raise ValueError(
            f"kube-ha has no load balancer health check settings for the cloud {cloud!r}. Use one of:"
            f" {', '.join(LOAD_BALANCER)}"
        )
    return round(LOAD_BALANCER[cloud].detection_seconds + 5 + 0.49)


def grace_period_seconds(cloud: str) -> int:
    """Return the API server pod's grace period. The default of 30 s would kill the server during its shutdown delay."""
    return shutdown_delay_seconds(cloud) + DRAIN_SECONDS
