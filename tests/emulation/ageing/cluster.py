"""An ageing cluster and the events of its days.

The bucket gets every snapshot and every audit log object. To save time, only one audit log object in 30 goes through
the agent's file handling. The change log is written every five minutes, and heartbeats and deletions of old backups
happen every six hours. `calls_a_minute` uses the real intervals.
"""

import gc
import os
import shutil
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any, Final

import boto3
import pytest
from moto import mock_aws

from kube_ha.node.backup import take_snapshot
from kube_ha.node.backup.snapshot_file import Contents
from kube_ha.node.base.cloud import CloudError, Instance
from kube_ha.node.base.machine import Machine
from kube_ha.node.etcd import health
from kube_ha.node.etcd.record import Keys, Record, State
from kube_ha.node.healing import heartbeat_step as heartbeat
from kube_ha.node.healing import other_machines, rolling
from kube_ha.node.kubernetes.api import node_watch, nodes
from kube_ha.node.network import route_conditions, routes
from kube_ha.node.workers import ended_workers
from tests.emulation.ageing.account import Account
from tests.emulation.ageing.agents import Agent, Master, Member
from tests.emulation.ageing.bucket import Bucket
from tests.emulation.ageing.clock import DAY, MINUTE, Clock
from tests.emulation.ageing.kubernetes import Kubernetes
from tests.support.aws import stacks
from tests.support.program.recorder import of_type
from tests.support.program.stacks import settings_of

STACK: Final = "prod-aws"
DATABASE_BYTES: Final = 100 * 1024**2
SETTLE_SECONDS: Final = 600


class Terminated(BaseException):
    """The machine was powered off while its agent waited for that."""


@contextmanager
def running(folder: Path, workers: int) -> Iterator[Cluster]:
    """Create the cluster from the resources that the Pulumi program registers, and yield it."""
    registered = stacks.register(STACK, settings_of(STACK, network={"podCidr": "10.244.0.0/14"}))
    (lifecycle,) = of_type(registered, "BucketLifecycleConfiguration").values()
    documents = {name: Machine.model_validate(entry) for name, entry in stacks.machine_documents(registered).items()}
    with mock_aws(), pytest.MonkeyPatch.context() as patch:
        # A session token marks a caller as an instance role, which the emulator throttles.
        boto3.setup_default_session(aws_access_key_id="role", aws_secret_access_key="role", aws_session_token="role")  # noqa: S106
        patch.setattr(os, "fsync", lambda descriptor: None)
        patch.setattr(heartbeat, "read_member", lambda address: None)
        patch.setattr(other_machines, "fetch_status", lambda address: None)
        patch.setattr(other_machines, "is_ready", lambda address: True)
        patch.setattr(health, "is_healthy_voter", lambda address: True)
        cluster = Cluster(folder, list(documents.values()), Bucket(lifecycle.inputs["rules"]), patch)
        cluster.change_workers(launch=workers)
        # With the default threshold, the garbage collector would scan the bucket's objects again and again.
        thresholds = gc.get_threshold()
        gc.set_threshold(200_000)
        yield cluster
        gc.set_threshold(*thresholds)
        for master in cluster.masters.values():
            master.stop()


class Cluster:
    def __init__(self, folder: Path, documents: list[Machine], bucket: Bucket, patch: pytest.MonkeyPatch) -> None:
        self.folder, self.bucket, self.clock = folder, bucket, Clock(patch)
        self._document = document = next(entry for entry in documents if entry.role == "master")
        self.account = Account(STACK, document.uid, bucket)
        self.api = Kubernetes(document.kubernetes.pod_cidr)
        self.totals: Counter[str] = Counter()
        for module in (ended_workers, node_watch, routes):
            patch.setattr(module, "local_kubectl", lambda context: self.api)
        patch.setattr(
            take_snapshot, "inspect", lambda *_: Contents("0" * 64, DATABASE_BYTES, self.totals["snapshots"], 1, "3.7")
        )
        record = Record(generation=1, token="t", members={"member-1": "https://m:2380"}, state=State.FORMED)  # noqa: S106
        bucket.put_object(Key=Keys(document.uid).record, Body=record.encode())
        self._database = folder / "snapshot.db"
        with self._database.open("wb") as file:
            file.truncate(DATABASE_BYTES)
        self.members = [self._boot_member(entry) for entry in documents if entry.role == "member"]
        self.masters: dict[str, Master] = {}
        self._boot_masters()
        self.workers: list[str] = []

    @property
    def agents(self) -> list[Agent]:
        return [*self.masters.values(), *self.members]

    def _boot_member(self, document: Machine) -> Member:
        machine = self.account.launch()
        instance = Instance(machine.id, "", document.name, document.zone, document.address, "1", "1")
        return Member(document, self.account.adapter(machine, {}), instance, self.folder / machine.id)

    def _boot_masters(self) -> None:
        """Start an agent on each new instance of the group. It claims a name, registers a Node and routes its pods."""
        for identity in self.account.group_states().keys() - self.masters.keys():
            cloud = self.account.adapter(self.account.backend.get_instance(identity), {"kube-ha:role": "master"})
            instance = cloud.instance()
            master = self.masters[identity] = Master(self._document, cloud, instance, self.folder / identity)
            self.api.register(instance.machine, identity, instance.address, is_worker=False)
            self._route_own_pods(master)
            master.rolling.tick(healthy=True)

    def _route_own_pods(self, master: Master) -> None:
        """Do what the `addons` step does once a minute."""
        with suppress(CloudError):
            master.context.cloud.route(str(nodes.pod_cidr(self.api.nodes[master.context.machine.name])))

    def change_workers(self, *, launch: int = 0, terminate: int = 0) -> None:
        """Launch workers and wait for their routes. Then terminate the oldest workers and wait again."""
        for _ in range(launch):
            machine = self.account.launch()
            self.api.register(machine.id, machine.id, machine.private_ip_address, is_worker=True)
            self.workers.append(machine.id)
        self.settle()
        gone, self.workers = self.workers[:terminate], self.workers[terminate:]
        if gone:
            self.account.backend.terminate_instances(gone)
            self.settle()
        self.totals.update({"launches": launch, "terminations": terminate})

    def roll(self) -> None:
        """Replace the control plane nodes through their agents, and the workers a third at a time."""
        self.account.change_template()
        self.clock.on_sleep = self._power_off
        for identity, master in list(self.masters.items()):
            self.clock.now += rolling.CHECK_SECONDS
            with pytest.raises(Terminated):
                master.rolling.tick(healthy=True)
            self.masters.pop(identity).stop()
            shutil.rmtree(master.context.paths.root)
            self._boot_masters()
        self.clock.on_sleep = lambda seconds: None
        for _ in range(3):
            self.change_workers(launch=len(self.workers) // 3, terminate=len(self.workers) // 3)
        self.totals["rolls"] += 1

    @staticmethod
    def _power_off(seconds: float) -> None:
        if seconds == rolling.TERMINATION_TIMEOUT_SECONDS:
            raise Terminated

    def route_problems(self) -> list[str]:
        """Return what differs from the goal: the live machines as Nodes, with exactly their routes in every zone."""
        wanted = {nodes.pod_cidr(node): nodes.address(node) for node in self.api.nodes.values()}
        problems = [
            f"zone {number} differs: {sorted(table.items() ^ wanted.items(), key=str)[:3]}"
            for number, table in enumerate(self.account.routes())
            if table != wanted
        ]
        workers = {nodes.name(node): node for node in route_conditions.grouped(self.api.nodes.values())}
        problems += [f"the Node {name} remains" for name in workers.keys() - self.workers]
        return problems + [
            f"{name} takes no pods" for name, node in workers.items() if route_conditions.status_of(node) != "False"
        ]

    def settle(self) -> None:
        """Run the steps for Nodes and routes until every route is right."""
        for second in range(SETTLE_SECONDS):
            if not self.route_problems():
                self.totals["longest wait for routes"] = max(self.totals["longest wait for routes"], second)
                return
            self._check_nodes(second, own_routes=second % MINUTE == MINUTE - 1)
        warnings = [master.context.warnings for master in self.masters.values()]
        raise AssertionError(f"after {SETTLE_SECONDS} s: {self.route_problems()[:5]}. Warnings: {warnings}")

    def _check_nodes(self, second: int, *, own_routes: bool) -> None:
        for master in self.masters.values():
            master.context.watched_nodes = self.api.nodes
            if second % ended_workers.EndedWorkers.pause_seconds == 0:
                master.ended_workers.once()
            if own_routes:
                self._route_own_pods(master)
            master.context.watched_nodes = self.api.nodes
            master.routes.once()
        self.clock.now += 1

    def live_one_day(self) -> None:
        """Run the backups and uploads of one day, and then S3's lifecycle rules."""
        midnight = self.clock.now // DAY * DAY
        for minute in range(DAY // MINUTE):
            self.clock.now = max(self.clock.now + 1, midnight + minute * MINUTE)
            for master in self.masters.values():
                (master.put_audit_log if minute % 30 else master.ship_audit_log)()
            if minute % 5 == 0:
                self.totals["snapshots"] += 1
                self.members[1].take_snapshot(self._database)
                self.members[1].upload_changes(self.totals["snapshots"])
            if minute % 360 == 0:
                for agent in self.agents:
                    agent.heartbeat.write(self.clock.now)
                self.members[1].delete_old_backups()
        self.totals["audit logs"] += len(self.masters) * DAY // MINUTE
        self.clock.now = midnight + DAY
        self.bucket.apply_lifecycle_rules()

    def run_idle_checks(self) -> None:
        """Renew the certificates that are due, store the recovery keys, and look for a changed launch template."""
        self.account.forget_terminated()
        for member in self.members:
            member.secrets.tick(member.context)
        for master in self.masters.values():
            master.store_recovery_keys()
            master.rolling.tick(healthy=True)

    def calls_a_minute(self, minutes: int = 2) -> float:
        """Run the periodic checks of an idle cluster at their real intervals, and count their calls to AWS."""
        before = self.account.calls.total() + self.bucket.calls
        for second in range(minutes * MINUTE):
            self._check_nodes(second, own_routes=second % MINUTE == 0)
            for master in self.masters.values():
                master.rolling.tick(healthy=True)
            for agent in self.agents:
                agent.report()
                agent.heartbeat.poll()
        return (self.account.calls.total() + self.bucket.calls - before) / minutes

    def holdings(self) -> dict[str, float]:
        """Return the size of everything that could grow with the cluster's age."""
        files = (path for agent in self.agents for path in agent.context.paths.root.rglob("*") if path.is_file())
        return {
            "routes in a table": max(map(len, self.account.routes())),
            "calls a minute": self.calls_a_minute(),
            "objects in the agents' memory": count_objects(self.agents),
            "bytes on the agents' disks": sum(path.stat().st_size for path in files),
            **dict(sorted(self.bucket.usage().items())),
        }


def count_objects(roots: list[Any]) -> int:
    """Count the objects that the agents keep, without those inside libraries and the simulation."""
    seen: dict[int, Any] = {}
    pending = list(roots)
    while pending:
        if id(item := pending.pop()) in seen:
            continue
        seen[id(item)] = item
        if isinstance(item, dict):
            pending += [*item, *item.values()]
        elif isinstance(item, list | tuple | set | frozenset):
            pending += item
        elif isinstance(item, Agent) or any(base.__module__.startswith("kube_ha") for base in type(item).__mro__):
            pending += getattr(item, "__dict__", {}).values()
    return len(seen)
