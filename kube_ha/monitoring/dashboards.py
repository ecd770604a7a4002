"""The dashboards: one definition for Grafana, and for `make monitor`. Pure.

Jobs and labels are those of `scraping`; names of jobs are also those of the Kubernetes and etcd mixins.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Final

from kube_ha.control_plane.topology import Topology
from kube_ha.monitoring import objectives
from kube_ha.node.boot.machine import Proxy

NONE: Final = " or vector(0)"
"""A counter without samples is a line at zero, and no empty graph."""


@dataclass(frozen=True)
class Panel:
    """One graph."""

    title: str
    unit: str
    """As Grafana calls it."""
    queries: Mapping[str, str]
    """Legend → PromQL. A legend names labels in double braces."""
    says: str = ""
    """A description, if the title is not enough."""


@dataclass(frozen=True)
class Dashboard:
    """One page."""

    name: str
    title: str
    rows: Mapping[str, Sequence[Panel]]

    @property
    def panels(self) -> list[Panel]:
        """Those of all rows."""
        return [panel for row in self.rows.values() for panel in row]


def rate(metric: str, labels: str = "") -> str:
    """Per second, over two minutes: four scrapes of every half minute."""
    return f"rate({metric}{f'{{{labels}}}' if labels else ''}[2m])"


def total(metric: str, labels: str = "", by: str = "") -> str:
    """Of all machines, per second."""
    return f"sum{f' by ({by})' if by else ''} ({rate(metric, labels)})"


def quantile(share: float, histogram: str, by: str = "", labels: str = "") -> str:
    """Of a histogram."""
    groups = f"le, {by}" if by else "le"
    return f"histogram_quantile({share}, sum by ({groups}) ({rate(f'{histogram}_bucket', labels)}))"


def per_machine(text: str) -> Mapping[str, str]:
    """A line for each machine."""
    return {"{{machine}}": text}


def errors(*labels: str) -> Panel:
    """Requests that API servers failed or turned away, among the samples with these labels."""
    codes = {"server's": 'code=~"5.."', "too many requests": 'code="429"'}
    queries = {name: total("apiserver_request_total", ",".join((*labels, code))) + NONE for name, code in codes.items()}
    return Panel("Errors", "reqps", queries)


OVERVIEW: Final = Dashboard(
    "overview",
    "Control plane",
    {
        "Service level": [
            Panel(
                "Bad requests",
                "percentunit",
                {"5 minutes": objectives.bad("5m"), "1 hour": objectives.bad("1h")},
                "Share of requests that failed on the server's side or took more than a second",
            ),
            Panel("API servers that answer", "short", {"API servers": 'sum(up{job="apiserver"})'}),
        ],
        "Machines": [
            Panel("Ready", "short", per_machine("kube_ha_ready"), "1 where the machine is ready by its own word"),
            Panel(
                "Concerns",
                "short",
                {"messages": "sum(kube_ha_concern)" + NONE},
                "Messages that machines have for people: `make machines`, or /status of each",
            ),
        ],
        "Resources": [
            Panel("Processors", "short", {"{{machine}}": rate("node_cpu_usage_seconds_total")}, "Cores in use"),
            Panel("Memory", "bytes", per_machine("node_memory_working_set_bytes")),
        ],
    },
)

BACKUPS: Final = Panel(
    "Age of the newest snapshot",
    "s",
    {"age": "time() - max(kube_ha_snapshot_timestamp_seconds)"},
    "A restore loses what was written since",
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
                "Without the time that webhooks take, and waits for priority",
            ),
            Panel(
                "Latency of webhooks, 99th percentile",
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
                "Nearly all of them are connections",
            ),
        ],
        "Behind it": [
            Panel(
                "Latency of etcd, 99th percentile",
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
                "Changes of the leader in an hour",
                "short",
                {"changes": "max(increase(etcd_server_leader_changes_seen_total[1h]))"},
            ),
            Panel(
                "Late heartbeats",
                "short",
                per_machine(rate("etcd_server_heartbeat_send_failures_total")),
                "A leader whose disk or processor is too slow sends them late",
            ),
        ],
        "Writes": [
            Panel(
                "Sync of the log, 99th percentile",
                "s",
                per_machine(quantile(0.99, "etcd_disk_wal_fsync_duration_seconds", "machine")),
                "Each write waits for it on a majority of members",
            ),
            Panel(
                "Commit of the database, 99th percentile",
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
                "Members compact and defragment by themselves",
            ),
            Panel(
                "Share of the quota",
                "percentunit",
                per_machine("etcd_mvcc_db_total_size_in_use_in_bytes / etcd_server_quota_backend_bytes"),
            ),
            BACKUPS,
        ],
    },
)

BETWEEN_ZONES: Final = "kube_ha:zone_traffic:rate5m"
"""Bytes a second that members send each other, by `zone` and `to_zone`."""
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
            Panel("etcd's traffic", "Bps", {"{{zone}} to {{to_zone}}": BETWEEN_ZONES}),
            Panel(
                "etcd's traffic that crosses zones, a month",
                "decbytes",
                {"a month": f"sum({CROSSING}) * {MONTH}"},
            ),
            Panel(
                "Its cost on AWS, a month",
                "currencyUSD",
                {"a month": f"sum({CROSSING}) * {MONTH} / 2^30 * {CROSSING_USD}"},
                "AWS charges it twice, when it leaves a zone and when it enters one: US$ 0.01 a GB each",
            ),
            Panel(
                "Round trip between members, 99th percentile",
                "s",
                per_machine(quantile(0.99, "etcd_network_peer_round_trip_time_seconds", "machine")),
            ),
        ],
    },
)

OF_MASTERS: Final = 'proxy="masters",server!~".*-unasked"'
SERVER: Final = "{{machine}}: {{server}}"


def serving(up: str, connections: str) -> tuple[Panel, ...]:
    """The load balancers' backends, by these two queries."""
    told = "By each load balancer's own health checks; one of the two has the virtual address"
    return (
        Panel("Control plane nodes that get requests", "short", {SERVER: up}, told),
        Panel("Connections", "short", {SERVER: connections}),
    )


BY_AGENT: Final = serving("kube_ha_balancer_server_up", "kube_ha_balancer_connections")
"""For a proxy whose health checks are the agent's."""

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
    """Those of a control plane. A managed one has only the API's; `balancers` are
    machines with this program, which a cloud has a service for."""
    if not topology.members:
        shown = {row: OVERVIEW.rows[row] for row in ("Service level", "Resources")}
        return (replace(OVERVIEW, rows=shown), API_SERVER)
    if len(topology.members) == 1:
        return (OVERVIEW, API_SERVER, ETCD)
    if not balancers:
        return (OVERVIEW, API_SERVER, ETCD, NETWORK)
    return (OVERVIEW, API_SERVER, ETCD, replace(NETWORK, rows={"Load balancer": BALANCERS[balancers], **NETWORK.rows}))


def of_cloud(ours: str, latency: str = objectives.LATENCY) -> Dashboard:
    """The API by the few metrics that the Prometheus of AKS or GKE keeps by default.

    Args:
        ours: labels of the control plane's samples.
        latency: histogram of how long requests took.
    """
    requests, ending = "apiserver_request_total", f"{ours},{objectives.ENDING}"
    bad = {window: objectives.share(window, ours, latency) for window in ("5m", "1h")}
    mean = f"{total(f'{latency}_sum', ending, 'verb')} / {total(f'{latency}_count', ending, 'verb')}"
    in_flight = f"sum(apiserver_current_inflight_requests{{{ours}}})"
    rows = {
        "Service level": [Panel("Bad requests", "percentunit", bad), errors(ours)],
        "Requests": [
            Panel("Requests", "reqps", {"{{verb}}": total(requests, ours, "verb")}),
            Panel("Mean latency", "s", {"{{verb}}": mean}),
            Panel("Requests in flight", "short", {"all": in_flight}),
        ],
    }
    return Dashboard("managed", "Managed control plane", rows)
