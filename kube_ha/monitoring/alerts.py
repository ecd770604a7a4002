"""Alerts: each says what is wrong and where the on-call page goes on. Pure.

What repairs itself wakes nobody until it should have: machines are replaced within minutes.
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
"""The port of `make monitor` on this machine, the same as Prometheus'."""
CRITICAL: Final = "critical"
"""Clients notice, or the next fault will be an outage that does not end by itself."""
WARNING: Final = "warning"
"""Today, in working hours."""
INFO: Final = "info"
"""For whoever looks, or has just changed something: it wakes nobody."""
LEADER_CHANGES: Final = "etcd_server_leader_changes_seen_total"
DEGRADED: Final = ("aggregated-apis", "many-crds", "many-events", "many-namespaces")
"""Subjects of concerns that the cluster's users cause, and that no agent repairs."""


@dataclass(frozen=True, kw_only=True)
class Alert:
    """One that Prometheus raises."""

    name: str
    when: str
    """PromQL."""
    lasting: str
    """How long it has to be so."""
    severity: str
    says: str
    """With labels as Prometheus' templates name them."""
    place: str
    """Heading of the on-call page, as its link."""
    window: str = ""
    """Tells alerts of one name apart."""

    def rule(self) -> dict[str, Any]:
        """As Prometheus reads it."""
        return {
            "alert": self.name,
            "expr": self.when,
            "for": self.lasting,
            "labels": {"severity": self.severity, **({"window": self.window} if self.window else {})},
            "annotations": {"summary": self.says, "runbook": f"{PAGE}#{self.place}"},
        }


def concerned(subjects: Iterable[str]) -> str:
    """PromQL: those of the subjects about which any agent has a concern."""
    return f'max by (subject) (kube_ha_concern{{subject=~"{"|".join(sorted(subjects))}"}}) == 1'


UNAVAILABLE: Final = Alert(
    name="ControlPlaneUnavailable",
    when='(sum(up{job="apiserver"}) or vector(0)) == 0',
    lasting="20s",
    severity=CRITICAL,
    says="no API server answers: nothing can be changed; pods keep running",
    place="first-look",
)

NOTICE: Final = Alert(
    name="ClusterProblemNoticed",
    when=concerned({*OUTAGES, *DEGRADED}),
    lasting="0s",
    severity=INFO,
    says="{{ $labels.subject }}: new, inside the cluster; `make machines` or an agent's /status names the cause",
    place="kubernetes",
)
"""At once, what `ControllersDnsOrServicesDown` and `ClusterDegraded` say when it has lasted. It also speaks of an
add-on that moves while a machine is replaced."""

SELF_MANAGED: Final = (
    Alert(
        name="EtcdHasNoLeader",
        when="(sum(etcd_server_has_leader) or vector(0)) == 0",
        lasting="20s",
        severity=CRITICAL,
        says="etcd has no leader: the API reads and writes nothing",
        place="when-etcd-has-lost-its-quorum",
    ),
    Alert(
        name="ControllersDnsOrServicesDown",
        when=concerned(OUTAGES),
        lasting="30s",
        severity=CRITICAL,
        says="{{ $labels.subject }}: machines are well, and controllers, DNS or Services are not",
        place="kubernetes",
    ),
    Alert(
        name="ClusterDegraded",
        when=concerned(DEGRADED),
        # Twice what metrics-server gets to start: an aggregated API may move with each machine of a roll.
        lasting="2m",
        severity=WARNING,
        says="{{ $labels.subject }}: the cause is inside the cluster; `make machines` or an agent's /status names it",
        place="kubernetes",
    ),
    Alert(
        name="MachineNotReady",
        when="kube_ha_ready == 0",
        lasting="10m",
        severity=WARNING,
        says="{{ $labels.machine }} does not get ready: /status of its agent names the step",
        place="machines",
    ),
    Alert(
        name="MachineHasAConcern",
        when=f'kube_ha_concern{{subject!~"{"|".join(sorted({*OUTAGES, *DEGRADED}))}"}} == 1',
        lasting="30m",
        severity=WARNING,
        says="{{ $labels.machine }}: {{ $labels.subject }}; `make machines` or its /status has the message",
        place="messages",
    ),
    Alert(
        name="EtcdNearlyFull",
        when="etcd_mvcc_db_total_size_in_use_in_bytes / etcd_server_quota_backend_bytes > 0.8",
        lasting="10m",
        severity=WARNING,
        says="etcd's data takes {{ $value | humanizePercentage }} of its quota; at the quota it takes no writes",
        place="etcd",
    ),
    Alert(
        name="EtcdChangesItsLeaderOften",
        # VictoriaMetrics' `increase` counts what was there before it first looked: changes of days ago.
        when=f"max({LEADER_CHANGES} - min_over_time({LEADER_CHANGES}[15m])) > 4",
        lasting="1m",
        severity=WARNING,
        says="each change holds up writes for about half a second: a disk, a link or the processors are too slow",
        place="etcd",
    ),
    Alert(
        name="CertificateEnds",
        when="kube_ha_certificate_end_timestamp_seconds - time() < 30 * 24 * 3600",
        lasting="10m",
        severity=WARNING,
        says="{{ $labels.machine }}: {{ $labels.file }} ends in {{ $value | humanizeDuration }} and was not renewed",
        place="machines",
    ),
)


def redundancy_lost(topology: Topology) -> Alert:
    """A target is down, or is none any more: the Node of a machine that has ended is deleted."""
    fewer = f'count by (job) (up{{job="apiserver"}}) < {len(topology.masters)}'
    return Alert(
        name="RedundancyLost",
        when='up{job=~"apiserver|etcd|kube-ha|kube-ha-balancer"} == 0'
        f' or label_replace({fewer}, "machine", "a deleted Node", "job", ".*")',
        lasting="10m",
        severity=WARNING,
        says="{{ $labels.job }} on {{ $labels.machine }} is down and was not replaced: one more may be an outage",
        place="first-look",
    )


def snapshot_is_old(topology: Topology) -> Alert:
    """No snapshot in twice the time in which one should be taken."""
    twice = 2 * int(topology.snapshots.interval.total_seconds())
    return Alert(
        name="SnapshotIsOld",
        when=f"time() - max(kube_ha_snapshot_timestamp_seconds) > {twice}",
        lasting="5m",
        severity=WARNING,
        says="the newest snapshot is {{ $value | humanizeDuration }} old: a restore loses more than it should",
        place="first-look",
    )


def burning(topology: Topology) -> Sequence[Alert]:
    """The SLO's: they have one name, and the worst of them is the one that is sent."""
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
    """Those of a control plane. A cloud that hides etcd watches it itself."""
    own = (NOTICE, *SELF_MANAGED, redundancy_lost(topology), snapshot_is_old(topology)) if topology.members else ()
    return (UNAVAILABLE, *own, *burning(topology))


def rules(topology: Topology) -> dict[str, Any]:
    """A file of rules, as Prometheus reads it."""
    ids = 'label_replace(etcd_server_id, "To", "$1", "server_id", "(.+)")'
    theirs = f'label_replace({ids}, "to_zone", "$1", "zone", "(.+)")'
    sent = f"rate(etcd_network_peer_sent_bytes_total[5m]) * on (To) group_left (to_zone) {theirs}"
    traffic = {"record": BETWEEN_ZONES, "expr": f"sum by (zone, to_zone) ({sent})"}
    recorded = [*objectives.recorded(), *([traffic] if topology.members else [])]
    lasting = [alert.rule() for alert in alerts(topology) if alert is not NOTICE]
    notices = {"name": "kube-ha-notices", "interval": PROMPT, "rules": [NOTICE.rule()]}
    return {
        "groups": [
            {"name": "kube-ha-records", "interval": "30s", "rules": recorded},
            {"name": "kube-ha-alerts", "interval": "10s", "rules": lasting},
            *([notices] if topology.members else []),
        ]
    }
