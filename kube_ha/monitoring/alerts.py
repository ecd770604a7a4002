"""Prometheus alerts. Each alert describes the problem and links to a section of the on-call page.

Unhealthy machines are replaced within minutes, so alerts for them fire only after that repair is overdue.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from typing import Any, Final

from kube_ha.control_plane.topology import Topology
from kube_ha.monitoring import objectives
from kube_ha.monitoring.dashboards import BETWEEN_ZONES
from kube_ha.monitoring.scraping import PROMPT
from kube_ha.node.agent.cloud import OUTAGES

PAGE: Final = "docs/on-call.md"
MONITOR_PORT: Final = 8428
"""Port that `kube-ha monitor` listens on, on the workstation."""
CRITICAL: Final = "critical"
"""Clients are affected, or the next failure will cause an outage that needs manual repair."""
WARNING: Final = "warning"
"""Needs attention today, during working hours."""
INFO: Final = "info"
"""Useful during an investigation or after a change. Does not page anyone."""
LEADER_CHANGES: Final = "etcd_server_leader_changes_seen_total"
DEGRADED: Final = ("aggregated-apis", "many-crds", "many-events", "many-namespaces")
"""Subjects of warnings that the cluster's users cause and that the agents cannot repair."""


@dataclass(frozen=True, kw_only=True)
class Alert:
    name: str
    when: str
    lasting: str
    """Time for which the expression must be true before the alert fires."""
    severity: str
    says: str
    """Summary text. It can use Prometheus templates, such as `{{ $labels.machine }}`."""
    place: str
    """Anchor of a heading on the on-call page."""
    window: str = ""
    """Label that distinguishes alerts with the same name."""

    def rule(self) -> dict[str, Any]:
        return {
            "alert": self.name,
            "expr": self.when,
            "for": self.lasting,
            "labels": {"severity": self.severity, **({"window": self.window} if self.window else {})},
            "annotations": {"summary": self.says, "runbook": f"{PAGE}#{self.place}"},
        }


def concerned(subjects: Iterable[str]) -> str:
    """Return a PromQL expression that selects the subjects for which any agent reports a warning."""
    return f'max by (subject) (kube_ha_concern{{subject=~"{"|".join(sorted(subjects))}"}}) == 1'


UNAVAILABLE: Final = Alert(
    name="ControlPlaneUnavailable",
    when='(sum(up{job="apiserver"}) or vector(0)) == 0',
    lasting="20s",
    severity=CRITICAL,
    says="No API server is responding. The cluster cannot be changed, but pods keep running",
    place="first-look",
)

NOTICE: Final = Alert(
    name="ClusterProblemNoticed",
    when=concerned({*OUTAGES, *DEGRADED}),
    lasting="0s",
    severity=INFO,
    says="{{ $labels.subject }}: new problem inside the cluster. Run `kube-ha status` or read an agent's /status",
    place="kubernetes",
)
"""Immediate notice of the problems that `ControllersDnsOrServicesDown` and `ClusterDegraded` report after a delay. It
also fires when an add-on is rescheduled during a machine replacement.
"""

SELF_MANAGED: Final = (
    Alert(
        name="EtcdHasNoLeader",
        when="(sum(etcd_server_has_leader) or vector(0)) == 0",
        lasting="20s",
        severity=CRITICAL,
        says="etcd has no leader. The API cannot read or write",
        place="when-etcd-has-lost-its-quorum",
    ),
    Alert(
        name="ControllersDnsOrServicesDown",
        when=concerned(OUTAGES),
        lasting="30s",
        severity=CRITICAL,
        says="{{ $labels.subject }}: the machines are healthy, but controllers, DNS or Services are down",
        place="kubernetes",
    ),
    Alert(
        name="ClusterDegraded",
        when=concerned(DEGRADED),
        # This is twice the startup time allowed for metrics-server. A rolling update may reschedule an aggregated API
        # once for each machine.
        lasting="2m",
        severity=WARNING,
        says="{{ $labels.subject }}: problem inside the cluster. Run `kube-ha status` or read an agent's /status",
        place="kubernetes",
    ),
    Alert(
        name="MachineNotReady",
        when="kube_ha_ready == 0",
        lasting="10m",
        severity=WARNING,
        says="{{ $labels.machine }} is not ready. Its agent's /status shows the step that has not finished",
        place="machines",
    ),
    Alert(
        name="MachineHasAConcern",
        when=f'kube_ha_concern{{subject!~"{"|".join(sorted({*OUTAGES, *DEGRADED}))}"}} == 1',
        lasting="30m",
        severity=WARNING,
        says="{{ $labels.machine }} reports a warning: {{ $labels.subject }}. Run `kube-ha status` or read its /status",
        place="messages",
    ),
    Alert(
        name="EtcdNearlyFull",
        when="etcd_mvcc_db_total_size_in_use_in_bytes / etcd_server_quota_backend_bytes > 0.8",
        lasting="10m",
        severity=WARNING,
        says="etcd uses {{ $value | humanizePercentage }} of its storage quota. It rejects writes when the quota"
        " is full",
        place="etcd",
    ),
    Alert(
        name="EtcdChangesItsLeaderOften",
        # Avoid `increase`: in VictoriaMetrics it includes the counter's value from before the first scrape.
        when=f"max({LEADER_CHANGES} - min_over_time({LEADER_CHANGES}[15m])) > 4",
        lasting="1m",
        severity=WARNING,
        says="The etcd leader changes often, and each change blocks writes for about 0.5 s. Check disks, network"
        " and CPU",
        place="etcd",
    ),
    Alert(
        name="CertificateEnds",
        when="kube_ha_certificate_end_timestamp_seconds - time() < 30 * 24 * 3600",
        lasting="10m",
        severity=WARNING,
        says="{{ $labels.machine }}: {{ $labels.file }} expires in {{ $value | humanizeDuration }} and was not renewed",
        place="machines",
    ),
)


def redundancy_lost(topology: Topology) -> Alert:
    """Return the alert for a target that is down, or that disappeared because its Node was deleted."""
    too_few_servers = f'count by (job) (up{{job="apiserver"}}) < {len(topology.masters)}'
    return Alert(
        name="RedundancyLost",
        when='up{job=~"apiserver|etcd|kube-ha|kube-ha-balancer"} == 0'
        f' or label_replace({too_few_servers}, "machine", "a deleted Node", "job", ".*")',
        lasting="10m",
        severity=WARNING,
        says="{{ $labels.job }} on {{ $labels.machine }} is down and was not replaced. Another failure may cause"
        " an outage",
        place="first-look",
    )


def snapshot_is_old(topology: Topology) -> Alert:
    """Return the alert that fires when the newest snapshot is older than two snapshot intervals."""
    max_age_seconds = 2 * int(topology.snapshots.interval.total_seconds())
    return Alert(
        name="SnapshotIsOld",
        when=f"time() - max(kube_ha_snapshot_timestamp_seconds) > {max_age_seconds}",
        lasting="5m",
        severity=WARNING,
        says="The newest snapshot is {{ $value | humanizeDuration }} old. A restore would lose more data than planned",
        place="first-look",
    )


def burning(topology: Topology) -> Sequence[Alert]:
    """Return the SLO burn rate alerts. They share one name, and only the most severe alert is sent."""
    objective = objectives.OBJECTIVES[topology.scenario]
    return [
        Alert(
            name="BadRequests",
            when=objectives.exceeded(burn, objective),
            lasting=burn.lasting,
            severity=burn.severity,
            window=burn.long,
            says=objectives.says(burn, objective, found="{{ $value | humanizePercentage }}"),
            place="when-the-api-is-overloaded-by-its-own-objects",
        )
        for burn in objectives.BURNS
    ]


def alerts(topology: Topology) -> Sequence[Alert]:
    """Return a control plane's alerts. A managed control plane has no etcd alerts, because the cloud monitors etcd."""
    self_managed_alerts = (
        (NOTICE, *SELF_MANAGED, redundancy_lost(topology), snapshot_is_old(topology)) if topology.members else ()
    )
    return (UNAVAILABLE, *self_managed_alerts, *burning(topology))


def rules(topology: Topology) -> dict[str, Any]:
    ids = 'label_replace(etcd_server_id, "To", "$1", "server_id", "(.+)")'
    peer_zones = f'label_replace({ids}, "to_zone", "$1", "zone", "(.+)")'
    sent = f"rate(etcd_network_peer_sent_bytes_total[5m]) * on (To) group_left (to_zone) {peer_zones}"
    traffic = {"record": BETWEEN_ZONES, "expr": f"sum by (zone, to_zone) ({sent})"}
    recorded = [*objectives.recorded(), *([traffic] if topology.members else [])]
    alert_rules = [alert.rule() for alert in alerts(topology) if alert is not NOTICE]
    notices = {"name": "kube-ha-notices", "interval": PROMPT, "rules": [NOTICE.rule()]}
    return {
        "groups": [
            {"name": "kube-ha-records", "interval": "30s", "rules": recorded},
            {"name": "kube-ha-alerts", "interval": "10s", "rules": alert_rules},
            *([notices] if topology.members else []),
        ]
    }
