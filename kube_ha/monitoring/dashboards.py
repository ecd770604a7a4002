"""Dashboard definitions, shared by Grafana and `kube-ha monitor`.

The queries use the scrape jobs and labels that the `scraping` module defines. The job names are those that the
Kubernetes and etcd monitoring mixins expect.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Final

from kube_ha.monitoring import objectives
from kube_ha.node.base.machine import Proxy
from kube_ha.settings.plans.topology import Topology

OR_ZERO: Final = " or vector(0)"
"""Query suffix that draws a line at zero, instead of an empty graph, for a counter without samples."""


@dataclass(frozen=True)
class Panel:
    title: str
    unit: str
    """Unit of the panel's values, as a Grafana unit ID such as `bytes` or `reqps`."""
    queries: Mapping[str, str]
    """Maps each legend text to its PromQL query. A legend can include a label's value, as in `{{machine}}`."""
    description: str = ""


@dataclass(frozen=True)
class Dashboard:
    name: str
    title: str
    rows: Mapping[str, Sequence[Panel]]

    @property
    def panels(self) -> list[Panel]:
        return [panel for row in self.rows.values() for panel in row]


def rate(metric: str, labels: str = "") -> str:
    """Return the PromQL query for a metric's per-second rate. The window is two minutes, or four scrapes 30 s apart."""
    return f"rate({metric}{f'{{{labels}}}' if labels else ''}[2m])"


def total(metric: str, labels: str = "", by: str = "") -> str:
    return f"sum{f' by ({by})' if by else ''} ({rate(metric, labels)})"


def quantile(share: float, histogram: str, by: str = "", labels: str = "") -> str:
    groups = f"le, {by}" if by else "le"
    return f"histogram_quantile({share}, sum by ({groups}) ({rate(f'{histogram}_bucket', labels)}))"


def per_machine(query: str) -> Mapping[str, str]:
    return {"{{machine}}": query}


def errors(*labels: str) -> Panel:
    codes = {"server errors": 'code=~"5.."', "too many requests": 'code="429"'}
    queries = {
        name: total("apiserver_request_total", ",".join((*labels, code))) + OR_ZERO for name, code in codes.items()
    }
    return Panel("Errors", "reqps", queries)


OVERVIEW: Final = Dashboard(
    "overview",
    "Control plane",
    {
        "Service level": [
            Panel(
                "Failed or slow requests",
                "percentunit",
                {"5 minutes": objectives.bad_ratio_metric("5m"), "1 hour": objectives.bad_ratio_metric("1h")},
                "Share of requests that returned a server error or took more than one second",
            ),
            Panel("Available API servers", "short", {"API servers": 'sum(up{job="apiserver"})'}),
        ],
        "Machines": [
            Panel("Ready", "short", per_machine("kube_ha_ready"), "1 if the machine reports that it is ready"),
            Panel(
                "Warnings",
                "short",
                {"warnings": "sum(kube_ha_concern)" + OR_ZERO},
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
                {"{{verb}}": quantile(0.99, objectives.LATENCY, "verb", objectives.NOT_LONG_RUNNING)},
                "Excludes time spent in webhooks and in API Priority and Fairness queues",
            ),
            Panel(
                "Webhook latency, 99th percentile",
                "s",
                {"all": quantile(0.99, "apiserver_admission_webhook_admission_duration_seconds") + OR_ZERO},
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
                per_machine("etcd_mvcc_db_total_size_in_bytes / etcd_server_quota_backend_bytes"),
            ),
            BACKUPS,
        ],
    },
)

ZONE_TRAFFIC: Final = "kube_ha:zone_traffic:rate5m"
"""Name of the recording rule for the bytes per second sent between etcd members. Its labels are `zone` and `to_zone`.
"""
CROSS_ZONE_TRAFFIC: Final = (
    f'{ZONE_TRAFFIC} unless on (zone, to_zone) label_replace({ZONE_TRAFFIC}, "to_zone", "$1", "zone", "(.*)")'
)
SECONDS_PER_MONTH: Final = 30 * 24 * 3600
CROSS_ZONE_USD_PER_GB: Final = 0.02

NETWORK: Final = Dashboard(
    "network",
    "Network",
    {
        "Between zones": [
            Panel("etcd traffic", "Bps", {"{{zone}} to {{to_zone}}": ZONE_TRAFFIC}),
            Panel(
                "Cross-zone etcd traffic per month",
                "decbytes",
                {"per month": f"sum({CROSS_ZONE_TRAFFIC}) * {SECONDS_PER_MONTH}"},
            ),
            Panel(
                "Cross-zone traffic cost on AWS per month",
                "currencyUSD",
                {"per month": f"sum({CROSS_ZONE_TRAFFIC}) * {SECONDS_PER_MONTH} / 2^30 * {CROSS_ZONE_USD_PER_GB}"},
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

CONTROL_PLANE_BACKENDS: Final = 'proxy="masters",server!~".*-unasked"'
SERVER: Final = "{{machine}}: {{server}}"


def backend_panels(up: str, connections: str) -> tuple[Panel, ...]:
    description = (
        "Result of each load balancer's health checks. One of the two load balancers holds the virtual IP address"
    )
    return (
        Panel("Control plane nodes that receive traffic", "short", {SERVER: up}, description),
        Panel("Connections", "short", {SERVER: connections}),
    )


AGENT_CHECKED_PANELS: Final = backend_panels("kube_ha_balancer_server_up", "kube_ha_balancer_connections")
"""Load balancer panels for nginx and Envoy. They use metrics from the kube-ha agent, which runs the health checks."""

BALANCERS: Final[Mapping[Proxy, tuple[Panel, ...]]] = {
    Proxy.HAPROXY: (
        *backend_panels(
            f'haproxy_server_status{{{CONTROL_PLANE_BACKENDS},state="UP"}}',
            f"haproxy_server_current_sessions{{{CONTROL_PLANE_BACKENDS}}}",
        ),
        Panel("Traffic to clients", "Bps", {SERVER: rate("haproxy_server_bytes_out_total", CONTROL_PLANE_BACKENDS)}),
    ),
    Proxy.NGINX: AGENT_CHECKED_PANELS,
    Proxy.ENVOY: AGENT_CHECKED_PANELS,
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


def managed_dashboard(selector: str, latency: str = objectives.LATENCY) -> Dashboard:
    """Return an API dashboard that uses only the metrics that AKS and GKE collect by default.

    Args:
        selector: Label matchers that select the control plane's samples.
        latency: Name of the request duration histogram.
    """
    requests, short_requests = "apiserver_request_total", f"{selector},{objectives.NOT_LONG_RUNNING}"
    bad = {window: objectives.bad_ratio_query(window, selector, latency) for window in ("5m", "1h")}
    mean = f"{total(f'{latency}_sum', short_requests, 'verb')} / {total(f'{latency}_count', short_requests, 'verb')}"
    in_flight = f"sum(apiserver_current_inflight_requests{{{selector}}})"
    rows = {
        "Service level": [Panel("Failed or slow requests", "percentunit", bad), errors(selector)],
        "Requests": [
            Panel("Requests", "reqps", {"{{verb}}": total(requests, selector, "verb")}),
            Panel("Mean latency", "s", {"{{verb}}": mean}),
            Panel("Requests in flight", "short", {"all": in_flight}),
        ],
    }
    return Dashboard("managed", "Managed control plane", rows)
