"""Dashboard definitions, shared by Grafana and `kube-ha monitor`.

Jobs and labels are defined in `scraping`. Job names match the Kubernetes and etcd mixins.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Final

from kube_ha.control_plane.topology import Topology
from kube_ha.monitoring import objectives
from kube_ha.node.boot.machine import Proxy

NONE: Final = " or vector(0)"
"""Query suffix that draws a line at zero, instead of an empty graph, for a counter without samples."""


@dataclass(frozen=True)
class Panel:
    title: str
    unit: str
    """Grafana unit ID."""
    queries: Mapping[str, str]
    """Map from legend to PromQL query. A legend refers to labels in double braces."""
    says: str = ""


@dataclass(frozen=True)
class Dashboard:
    name: str
    title: str
    rows: Mapping[str, Sequence[Panel]]

    @property
    def panels(self) -> list[Panel]:
        return [panel for row in self.rows.values() for panel in row]


def rate(metric: str, labels: str = "") -> str:
    """Return a query for the per-second rate over two minutes, which covers four scrapes at a 30 s interval."""
    return f"rate({metric}{f'{{{labels}}}' if labels else ''}[2m])"


def total(metric: str, labels: str = "", by: str = "") -> str:
    """Return a query for the per-second rate, summed over all machines."""
    return f"sum{f' by ({by})' if by else ''} ({rate(metric, labels)})"


def quantile(share: float, histogram: str, by: str = "", labels: str = "") -> str:
    groups = f"le, {by}" if by else "le"
    return f"histogram_quantile({share}, sum by ({groups}) ({rate(f'{histogram}_bucket', labels)}))"


def per_machine(text: str) -> Mapping[str, str]:
    return {"{{machine}}": text}


def errors(*labels: str) -> Panel:
    """Return a panel of failed and throttled API requests, for samples with the given labels."""
    codes = {"server errors": 'code=~"5.."', "too many requests": 'code="429"'}
    queries = {name: total("apiserver_request_total", ",".join((*labels, code))) + NONE for name, code in codes.items()}
    return Panel("Errors", "reqps", queries)


OVERVIEW: Final = Dashboard(
    "overview",
    "Control plane",
    {
        "Service level": [
            Panel(
                "Failed or slow requests",
                "percentunit",
                {"5 minutes": objectives.bad("5m"), "1 hour": objectives.bad("1h")},
                "Share of requests that returned a server error or took more than one second",
            ),
            Panel("Available API servers", "short", {"API servers": 'sum(up{job="apiserver"})'}),
        ],
        "Machines": [
            Panel("Ready", "short", per_machine("kube_ha_ready"), "1 if the machine reports that it is ready"),
            Panel(
                "Warnings",
                "short",
                {"warnings": "sum(kube_ha_concern)" + NONE},
                "Warnings that machines report. Run `kube-ha status` or read each agent's /status",
            ),
        ],
        "Resources": [
            Panel("CPU", "short", {"{{machine}}": rate("node_cpu_usage_seconds_total")}, "Cores in use"),
            Panel("Memory", "bytes", per_machine("node_memory_working_set_bytes")),
        ],
    },
)

BACKUPS: Final = Panel(
    "Age of the newest snapshot",
    "s",
    {"age": "time() - max(kube_ha_snapshot_timestamp_seconds)"},
    "A restore loses the writes made after this snapshot",
)

API_SERVER: Final = Dashboard(
    "api-server",
    "API server",
    {
        "Requests": [
            Panel("Requests", "reqps", {"{{verb}}": total("apiserver_request_total", by="verb")}),
            errors(),
            Panel(
                "Latency, 99th percentile",
                "s",
                {"{{verb}}": quantile(0.99, objectives.LATENCY, "verb", objectives.ENDING)},
                "Excludes time spent in webhooks and in API Priority and Fairness queues",
            ),
            Panel(
                "Webhook latency, 99th percentile",
                "s",
                {"all": quantile(0.99, "apiserver_admission_webhook_admission_duration_seconds") + NONE},
            ),
        ],
        "Connections": [
            Panel("Watches", "short", per_machine('sum by (machine) (apiserver_longrunning_requests{verb="WATCH"})')),
            Panel(
                "Requests in flight",
                "short",
                per_machine("sum by (machine) (apiserver_current_inflight_requests)"),
            ),
            Panel(
                "Open files",
                "short",
                per_machine('process_open_fds{job="apiserver"}'),
                "Nearly all open files are connections",
            ),
        ],
        "etcd and memory": [
            Panel(
                "etcd request latency, 99th percentile",
                "s",
                {"{{operation}}": quantile(0.99, "etcd_request_duration_seconds", "operation")},
            ),
            Panel("Memory", "bytes", per_machine('process_resident_memory_bytes{job="apiserver"}')),
        ],
    },
)

ETCD: Final = Dashboard(
    "etcd",
    "etcd",
    {
        "Quorum": [
            Panel("Members with a leader", "short", {"members": 'sum(etcd_server_has_leader{job="etcd"})'}),
            Panel(
                "Leader changes per hour",
                "short",
                {"changes": "max(increase(etcd_server_leader_changes_seen_total[1h]))"},
            ),
            Panel(
                "Late heartbeats",
                "short",
                per_machine(rate("etcd_server_heartbeat_send_failures_total")),
                "The leader sends heartbeats late when its disk or CPU is too slow",
            ),
        ],
        "Writes": [
            Panel(
                "WAL fsync latency, 99th percentile",
                "s",
                per_machine(quantile(0.99, "etcd_disk_wal_fsync_duration_seconds", "machine")),
                "Each write waits for an fsync on a majority of members",
            ),
            Panel(
                "Backend commit latency, 99th percentile",
                "s",
                per_machine(quantile(0.99, "etcd_disk_backend_commit_duration_seconds", "machine")),
            ),
            Panel(
                "Proposals",
                "wps",
                {
                    "committed": f"max({rate('etcd_server_proposals_committed_total')})",
                    "failed": total("etcd_server_proposals_failed_total"),
                },
            ),
        ],
        "Database": [
            Panel(
                "Size",
                "bytes",
                {
                    "{{machine}}: file": "etcd_mvcc_db_total_size_in_bytes",
                    "{{machine}}: in use": "etcd_mvcc_db_total_size_in_use_in_bytes",
                },
                "Compaction and defragmentation are automatic",
            ),
            Panel(
                "Quota usage",
                "percentunit",
                per_machine("etcd_mvcc_db_total_size_in_use_in_bytes / etcd_server_quota_backend_bytes"),
            ),
            BACKUPS,
        ],
    },
)

BETWEEN_ZONES: Final = "kube_ha:zone_traffic:rate5m"
"""Recorded metric: bytes per second sent between etcd members, by `zone` and `to_zone`."""
CROSSING: Final = (
    f'{BETWEEN_ZONES} unless on (zone, to_zone) label_replace({BETWEEN_ZONES}, "to_zone", "$1", "zone", "(.*)")'
)
MONTH: Final = 30 * 24 * 3600
CROSSING_USD: Final = 0.02

NETWORK: Final = Dashboard(
    "network",
    "Network",
    {
        "Between zones": [
            Panel("etcd traffic", "Bps", {"{{zone}} to {{to_zone}}": BETWEEN_ZONES}),
            Panel(
                "Cross-zone etcd traffic per month",
                "decbytes",
                {"per month": f"sum({CROSSING}) * {MONTH}"},
            ),
            Panel(
                "Cross-zone traffic cost on AWS per month",
                "currencyUSD",
                {"per month": f"sum({CROSSING}) * {MONTH} / 2^30 * {CROSSING_USD}"},
                "AWS charges US$ 0.01 per GB for traffic that leaves a zone, and again when it enters another zone",
            ),
            Panel(
                "Round-trip time between members, 99th percentile",
                "s",
                per_machine(quantile(0.99, "etcd_network_peer_round_trip_time_seconds", "machine")),
            ),
        ],
    },
)

OF_MASTERS: Final = 'proxy="masters",server!~".*-unasked"'
SERVER: Final = "{{machine}}: {{server}}"


def serving(up: str, connections: str) -> tuple[Panel, ...]:
    description = (
        "Result of each load balancer's health checks. One of the two load balancers holds the virtual IP address"
    )
    return (
        Panel("Control plane nodes that receive traffic", "short", {SERVER: up}, description),
        Panel("Connections", "short", {SERVER: connections}),
    )


BY_AGENT: Final = serving("kube_ha_balancer_server_up", "kube_ha_balancer_connections")
"""Panels for a proxy whose health checks are run by the agent."""

BALANCERS: Final[Mapping[Proxy, tuple[Panel, ...]]] = {
    Proxy.HAPROXY: (
        *serving(
            f'haproxy_server_status{{{OF_MASTERS},state="UP"}}', f"haproxy_server_current_sessions{{{OF_MASTERS}}}"
        ),
        Panel("Traffic to clients", "Bps", {SERVER: rate("haproxy_server_bytes_out_total", OF_MASTERS)}),
    ),
    Proxy.NGINX: BY_AGENT,
    Proxy.ENVOY: BY_AGENT,
}


def dashboards(topology: Topology, *, balancers: Proxy | None = None) -> Sequence[Dashboard]:
    """Return a control plane's dashboards. A managed control plane has only the API dashboards.

    `balancers` is the proxy on the load balancer machines, or None if a cloud service does the load balancing.
    """
    if not topology.members:
        rows = {row: OVERVIEW.rows[row] for row in ("Service level", "Resources")}
        return (replace(OVERVIEW, rows=rows), API_SERVER)
    if len(topology.members) == 1:
        return (OVERVIEW, API_SERVER, ETCD)
    if not balancers:
        return (OVERVIEW, API_SERVER, ETCD, NETWORK)
    return (OVERVIEW, API_SERVER, ETCD, replace(NETWORK, rows={"Load balancer": BALANCERS[balancers], **NETWORK.rows}))


def of_cloud(ours: str, latency: str = objectives.LATENCY) -> Dashboard:
    """Return an API dashboard that uses only the metrics that AKS and GKE collect by default.

    Args:
        selector: Label matchers that select the control plane's samples.
        latency: Name of the request duration histogram.
    """
    requests, short_requests = "apiserver_request_total", f"{ours},{objectives.ENDING}"
    bad = {window: objectives.share(window, ours, latency) for window in ("5m", "1h")}
    mean = f"{total(f'{latency}_sum', short_requests, 'verb')} / {total(f'{latency}_count', short_requests, 'verb')}"
    in_flight = f"sum(apiserver_current_inflight_requests{{{ours}}})"
    rows = {
        "Service level": [Panel("Failed or slow requests", "percentunit", bad), errors(ours)],
        "Requests": [
            Panel("Requests", "reqps", {"{{verb}}": total(requests, ours, "verb")}),
            Panel("Mean latency", "s", {"{{verb}}": mean}),
            Panel("Requests in flight", "short", {"all": in_flight}),
        ],
    }
    return Dashboard("managed", "Managed control plane", rows)
