"""Render etcd's configuration file and systemd unit, for both stacked and external members."""

import json
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final, Self

from kube_ha.node.base import machine
from kube_ha.node.etcd.record import PEER_PORT
from kube_ha.node.keys.certificates import Request
from kube_ha.node.overload.budget import AHEAD_OF_PODS, Budget

CLIENT_PORT: Final = 2379
METRICS_PORT: Final = 2381
"""Port for /livez, /readyz, /health and /metrics. It uses plain HTTP because health checks have no certificates."""

UNIT: Final = "kube-ha-etcd.service"

USER: Final = "etcd"
"""Name of the Linux user that runs etcd. A group with the same name can read etcd's private keys."""

COMPACTION_RETENTION: Final = "30m"
"""Length of history that etcd's own periodic compaction keeps. This compaction is only a fallback, because the API
servers compact etcd every 5 minutes. Recent history must be kept so that watches can resume.
"""

SNAPSHOT_COUNT: Final = 10_000
"""Number of entries between Raft snapshots if the machine's memory is unknown. This is etcd's default since 3.6."""

TCP_RETRIES: Final = 4
"""Value of net.ipv4.tcp_retries2 on etcd machines. With it, the kernel closes an unacknowledged connection after about
6 s instead of 15 minutes.

With the default, peer connections stay in TCP back-off after a network partition, which delays the next election. A
test used a 28 s partition and a second partition 5 s later. Writes resumed after 21 s with the default, and after 0.7 s
(at most 0.85 s) with this value.
"""
SYSCTLS: Final = {"net.ipv4.tcp_retries2": str(TCP_RETRIES), "net.ipv4.tcp_rto_max_ms": "1000"}


@dataclass(frozen=True)
class Files:
    folder: Path

    @property
    def configuration(self) -> Path:
        """Path of the configuration file. It contains JSON, which etcd reads as YAML."""
        return self.folder / "etcd.json"

    def certificate(self, leaf: str) -> Path:
        """Return the certificate path for `server`, `peer` or `client`."""
        return self.folder / f"{leaf}.crt"

    def key(self, leaf: str) -> Path:
        return self.folder / f"{leaf}.key"

    def authority(self, leaf: str) -> Path:
        return self.folder / ("peer-ca.crt" if leaf == "peer" else "client-ca.crt")


@dataclass(frozen=True)
class Start:
    """Startup settings of a member. The initial cluster settings apply only to an empty data directory."""

    data: Path
    initial_cluster: str
    token: str
    existing: bool
    compares: bool = True
    """Whether etcd runs its initial corruption check, which compares this member's data with the other members' data.

    The check waits 6 s for each peer that is also starting (with a 400 ms election timeout). After a power loss, this
    left five members without a leader for 21 s (measured). The agent therefore starts members one after another.
    """

    @classmethod
    def with_log(cls, data: Path, *, compares: bool = True) -> Self:
        """Return startup settings with which etcd starts only if its write-ahead log exists.

        The initial cluster settings are deliberately invalid, and etcd reads them only if the log is missing. This
        stops a wiped member from rejoining under its old ID without its acknowledged writes.
        """
        return cls(data, "nobody=https://nobody:2380", token="nobody", existing=True, compares=compares)  # noqa: S106


def client_url(address: str) -> str:
    return f"https://{address}:{CLIENT_PORT}"


def metrics_url(address: str, path: str) -> str:
    return f"http://{address}:{METRICS_PORT}{path}"


def configuration(
    member: machine.Peer, etcd: machine.Etcd, files: Files, start: Start, budget: Budget | None = None
) -> str:
    """Render etcd's configuration file.

    Clients are served only on the machine's own address, because the local etcd proxy uses 127.0.0.1:2379.
    """
    peer = f"https://{member.address}:{PEER_PORT}"
    options: dict[str, Any] = {
        "name": member.name,
        "data-dir": str(start.data),
        "listen-peer-urls": peer,
        "initial-advertise-peer-urls": peer,
        "listen-client-urls": client_url(member.address),
        "advertise-client-urls": client_url(member.address),
        "listen-metrics-urls": ",".join(f"http://{host}:{METRICS_PORT}" for host in _metrics_hosts(member.address)),
        "initial-cluster": start.initial_cluster,
        "initial-cluster-token": start.token,
        "initial-cluster-state": "existing" if start.existing else "new",
        "heartbeat-interval": etcd.heartbeat_ms,
        "election-timeout": etcd.election_ms,
        "quota-backend-bytes": etcd.quota_bytes,
        "auto-compaction-mode": "periodic",
        "auto-compaction-retention": COMPACTION_RETENTION,
        # A starting member reads every entry since its last Raft snapshot into memory.
        "snapshot-count": budget.catch_up_entries if budget else SNAPSHOT_COUNT,
        **({"snapshot-catchup-entries": budget.catch_up_entries} if budget else {}),
        # A learner that never returns must not block the next learner.
        "max-learners": 2,
        "strict-reconfig-check": True,
        "pre-vote": True,
        "enable-grpc-gateway": False,
        "feature-gates": f"InitialCorruptCheck={str(start.compares).lower()},CompactHashCheck=true",
        "client-transport-security": _security(files, "server"),
        "peer-transport-security": _security(files, "peer"),
        "logger": "zap",
        "log-level": "info",
        "log-outputs": ["stderr"],
    }
    for key, value in etcd.options.items():
        if key == "feature-gates":
            options[key] += f",{value}"
        else:
            options[key] = {**options.get(key, {}), **value} if isinstance(value, dict) else value
    return json.dumps(options, indent=1, sort_keys=True) + "\n"


def unit(etcd: Path, files: Files, volume: Path, data: Path, hand_over: str, *, budget: Budget | None = None) -> str:
    """Render etcd's systemd unit. `hand_over` is the command that transfers leadership before etcd stops.

    The unit's ExecCondition prevents etcd from starting on a wiped disk, where it would vote again under its old ID.
    etcd may start on an empty data directory only if the agent has created the marker file `<data>.nonce`.
    """
    memory = f"Environment=GOMEMLIMIT={budget.etcd_mib}MiB\nMemoryLow={budget.etcd_mib}M\n" if budget else ""
    return f"""[Unit]
Description=etcd
After=network-online.target
ConditionPathExists={files.configuration}
ConditionPathIsMountPoint={volume}
StartLimitIntervalSec=0

[Service]
Type=notify
User={USER}
ExecCondition=+/bin/sh -c 'ls {data}/member/wal/*.wal >/dev/null 2>&1 || test -e {data}.nonce'
# A volume outlives its machine, and numbers of users do not; what a restore or an earlier version wrote is root's.
ExecStartPre=+/bin/sh -c 'mkdir -p -m 700 {data} && chown -R {USER}:{USER} {data} && chown -R :{USER} {files.folder}'
# What is written there later is read by the same group.
ExecStartPre=+/bin/chmod 2750 {files.folder}
ExecStartPre=+/sbin/sysctl -q -w net.ipv4.tcp_retries2={TCP_RETRIES}
# Linux 6.15 and later; -e skips it elsewhere.
ExecStartPre=-+/sbin/sysctl -q -e -w net.ipv4.tcp_rto_max_ms={SYSCTLS["net.ipv4.tcp_rto_max_ms"]}
ExecStart={etcd} --config-file={files.configuration}
ExecStop=-+{hand_over}
TimeoutStartSec=infinity
TimeoutStopSec=15
Restart=always
RestartSec=500ms
LimitNOFILE=65536
# Above the API server: what that reads anew must not make a member late for an election.
Nice=-10
IOSchedulingClass=best-effort
IOSchedulingPriority=0
OOMScoreAdjust=-999
{AHEAD_OF_PODS}{memory}
[Install]
WantedBy=multi-user.target
"""


def requests(member: machine.Peer) -> dict[str, Request]:
    """Return the certificate requests for a member's leaf certificates.

    The peer certificate is both a server and a client certificate, and etcd checks it against the peer's source
    address.
    """
    return {
        "server": Request(
            member.name, names=(member.name, "localhost"), addresses=(member.address, "127.0.0.1"), server=True
        ),
        "peer": Request(member.name, names=(member.name,), addresses=(member.address,), server=True, client=True),
        "client": Request("kube-ha-agent", client=True),
    }


def _security(files: Files, leaf: str) -> dict[str, Any]:
    return {
        "cert-file": str(files.certificate(leaf)),
        "key-file": str(files.key(leaf)),
        "client-cert-auth": True,
        "trusted-ca-file": str(files.authority(leaf)),
    }


def _metrics_hosts(address: str) -> tuple[str, ...]:
    return tuple(dict.fromkeys((address, "127.0.0.1")))
