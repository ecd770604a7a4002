"""Agents apply a new configuration one at a time, and return to the working one if it fails or they crash."""

import json
from contextlib import suppress
from unittest.mock import Mock

import pytest

from kube_ha.node.base.cloud import CloudError
from kube_ha.node.base.files import write
from kube_ha.node.base.machine import Role, Snapshots
from kube_ha.node.configuration import (
    DESIRED,
    WORKING,
    Component,
    Configuration,
    Part,
    pressure,
    readiness,
    rollout,
    state,
)
from kube_ha.node.configuration.rollout import REJECTED, Configure
from kube_ha.node.configuration.shared import read_progress
from kube_ha.node.configuration.workers import Plan, plan
from kube_ha.node.etcd import health
from kube_ha.node.etcd.record import Keys
from kube_ha.node.healing import other_machines
from kube_ha.node.kubernetes import phases
from kube_ha.node.kubernetes.host_configuration import ERROR, KUBELET_SETTINGS, LABEL, REGISTRIES, REQUEST
from kube_ha.node.kubernetes.kubelet import GROUP_LABEL
from kube_ha.node.verify import guard
from kube_ha.node.verify.results import Check, failed
from tests.support.agent.fixtures import context_of, document
from tests.support.agent.memory_cloud import MemoryCloud
from tests.support.agent.recorded import MEMBERS, first_master


def configuration(revision, value):
    components = {part: Component(flags={"v": (value,)}) for part in (Part.API_SERVER, Part.SCHEDULER)}
    return Configuration(revision=revision, components=components, host_files={KUBELET_SETTINGS: f'{{"v": "{value}"}}'})


OLD, NEW, BROKEN = configuration("1-a", "1"), configuration("2-b", "2"), configuration("2-c", "broken")


class PowerFailure(BaseException):
    pass


class Node:
    """A control plane node whose scheduler exits if its flag is `broken`."""

    def __init__(self, name, folder, objects):
        self.name, self.folder, self.objects = name, folder / name, objects
        self.running, self.restarts, self.rejects = {}, [], "broken"
        self.boot()

    def boot(self):
        machine = document(self.name, MEMBERS, role=Role.MASTER)
        self.context = context_of(machine, self.folder, lambda instance: MemoryCloud(instance, self.objects))
        self.context.booted, self.context.services = True, Mock()
        self.step = Configure(self.apply)
        self.step.restore(self.context)
        # The `kubernetes` step does this.
        self.running = dict.fromkeys((Part.KUBELET, Part.API_SERVER, Part.SCHEDULER), self.value)

    @property
    def value(self):
        return self.context.configuration.component(Part.SCHEDULER).flags.get("v", ("default",))[0]

    def apply(self, context, part, /, *, testing):
        assert context.lock.read()[0].holder == self.name
        self.running[part] = self.value
        self.restarts.append(part)
        return "Error: bad value" if (part, self.value) == (Part.SCHEDULER, self.rejects) else None

    def act(self):
        self.step.follow(self.context)
        self.step.tick(self.context)

    @property
    def values(self):
        file = self.folder / KUBELET_SETTINGS.lstrip("/")
        return {*self.running.values(), json.loads(file.read_text())["v"] if file.exists() else "default"}


@pytest.fixture
def nodes(tmp_path, monkeypatch):
    monkeypatch.setattr(rollout, "reason_to_wait", lambda *_: "")
    monkeypatch.setattr(rollout.workers, "read_plan", lambda _: Plan())
    objects = {WORKING: (OLD.encode(), "0")}
    return [Node(member.name, tmp_path, objects) for member in MEMBERS]


def deploy(nodes, desired):
    nodes[0].context.cloud.put(DESIRED, desired.encode())
    for node in nodes * 3:
        node.act()
    return read_progress(nodes[0].context, desired.revision)


def test_every_node_restarts_each_changed_part_once(nodes):
    progress = deploy(nodes, NEW)
    assert (progress.count(Role.MASTER), progress.workers_done, progress.notes) == (3, True, {})
    for node in nodes:
        assert (node.values, node.restarts) == ({"2"}, [Part.KUBELET, Part.API_SERVER, Part.SCHEDULER])


def test_a_broken_value_stops_at_the_first_node_and_only_a_new_revision_is_tried_again(nodes, tmp_path):
    failure = deploy(nodes, BROKEN).failure
    assert (failure.machine, failure.message) == ("master-1", "kube-scheduler: Error: bad value")
    assert [len(node.restarts) for node in nodes] == [6, 0, 0]
    assert all(node.values == {"1"} and "bad value" in node.context.warnings[REJECTED] for node in nodes)
    assert Node("master-2", tmp_path / "replacement", nodes[0].objects).values == {"1"}

    nodes[0].rejects = nodes[1].rejects = nodes[2].rejects = None
    assert deploy(nodes, BROKEN.model_copy(update={"revision": "3-c"})).count(Role.MASTER) == 3
    assert REJECTED not in nodes[0].context.warnings


def test_earlier_nodes_return_if_a_later_node_rejects(nodes):
    nodes[1].rejects = "2"
    progress = deploy(nodes, NEW)
    assert (progress.failure.machine, progress.applied, nodes[2].restarts) == ("master-2", {}, [])
    assert [node.values for node in nodes] == [{"1"}] * 3


@pytest.mark.parametrize(("rejecting", "expected"), [(0, [1, 0, 0]), (1, [1, 1, 0]), (None, [0, 0, 0])])
def test_a_rollback_ends_the_pressure_that_the_kubelet_would_keep(nodes, monkeypatch, rejecting, expected):
    def read(path):
        (node,) = (node for node in nodes if path == f"/api/v1/nodes/{node.name}")
        # The kubelet forgets the condition only if it restarts after the scheduler, which took the memory.
        status = str(node.restarts[-1] is not Part.KUBELET)
        return {"status": {"conditions": [{"type": "MemoryPressure", "status": status}]}}

    monkeypatch.setattr(pressure, "local_kubectl", lambda _: Mock(read=read))
    if rejecting is not None:
        nodes[rejecting].rejects = "2"
    deploy(nodes, NEW)
    assert [node.restarts[-1:].count(Part.KUBELET) for node in nodes] == expected


@pytest.mark.parametrize("desired", [NEW, BROKEN])
def test_a_power_failure_at_any_write_leaves_a_tested_configuration(tmp_path, monkeypatch, nodes, desired):
    def fail_at(number):
        """Return whether the number-th flush to disk happened. The power fails instead of it."""
        node = Node("master-1", tmp_path / str(number), {WORKING: (OLD.encode(), "0")})
        with monkeypatch.context() as patch, suppress(PowerFailure):
            flush = Mock(side_effect=[*[None] * number, *[PowerFailure] * 100])
            patch.setattr("os.fsync", flush)
            deploy([node], desired)
        node.boot()
        assert node.values in ({"1"}, {"2"})
        progress = deploy([node], desired)
        assert (node.values, bool(progress.failure)) == (({"2"}, False) if desired is NEW else ({"1"}, True))
        return flush.call_count > number

    assert next(number for number in range(100) if not fail_at(number)) >= 6


def test_a_revision_that_keeps_taking_its_node_down_is_rejected(nodes):
    node = nodes[0]
    for _ in range(rollout.MAX_INTERRUPTIONS):
        node.step = Configure(Mock(side_effect=PowerFailure))
        with pytest.raises(PowerFailure):
            deploy([node], NEW)
        node.boot()
    assert "failed 3 times while" in deploy(nodes, NEW).failure.message
    assert [(node.values, node.restarts) for node in nodes] == [({"1"}, [])] * 3


def test_an_error_of_the_agent_itself_also_rolls_back(nodes):
    node, results = nodes[0], [None, OSError("no space left"), None, None]
    node.step = Configure(Mock(side_effect=results))
    assert deploy([node], NEW).failure.message == "kube-apiserver: no space left"
    assert state.load(node.context).working == node.context.configuration == OLD


def test_a_node_waits_for_the_others_and_says_why(nodes, monkeypatch):
    monkeypatch.setattr(rollout, "reason_to_wait", lambda *_: "master-3 is not ready")
    assert deploy(nodes[:1], NEW).notes == {"master-1": "waiting, because master-3 is not ready"}
    assert nodes[0].restarts == []


def test_a_backup_plan_or_a_mirror_applies_without_any_restart(nodes, monkeypatch):
    monkeypatch.setattr(rollout, "reason_to_wait", lambda *_: "master-3 is not ready")
    mirror, backups = f"{REGISTRIES}/docker.io/hosts.toml", Snapshots(interval_seconds=60, keep=(), locked=False)
    changes = {"revision": "2-d", "snapshots": backups, "host_files": {**OLD.host_files, mirror: "x"}}
    deploy(nodes[:1], OLD.model_copy(update=changes))
    assert (nodes[0].context.machine.snapshots.interval_seconds, nodes[0].restarts) == (60, [])
    assert (nodes[0].folder / mirror.lstrip("/")).read_text() == "x"


@pytest.mark.parametrize(
    "files",
    [
        {"host_files": {"/root/marker": "x"}},
        {"host_files": {f"{REGISTRIES}/../../../root/marker": "x"}},
        {"components": {Part.SCHEDULER: Component(files={"../../../../root/marker": "x"})}},
    ],
)
def test_a_file_that_no_setting_produces_is_rejected(nodes, files):
    progress = deploy(nodes[:1], OLD.model_copy(update={"revision": "2-e", **files}))
    assert "root/marker, which no setting produces" in progress.failure.message
    assert not list(nodes[0].folder.rglob("marker"))


def test_a_reboot_needs_no_bucket_and_a_missing_object_changes_nothing(nodes, monkeypatch):
    deploy(nodes, NEW)
    nodes[0].objects.clear()
    nodes[0].act()
    monkeypatch.setattr(MemoryCloud, "get", Mock(side_effect=CloudError("timed out")))
    nodes[0].boot()
    nodes[0].act()
    assert nodes[0].values == {"2"}


@pytest.mark.parametrize(
    ("part", "working", "waits"),
    [
        (Part.API_SERVER, ("123", "123", "123"), False),
        (Part.API_SERVER, ("12", "123", "123"), True),
        (Part.API_SERVER, ("", "123", "123"), False),
        (Part.API_SERVER, ("", "1", "123"), True),
        (Part.API_SERVER, ("", "", "123"), False),
        (Part.API_SERVER, ("", "", ""), True),
        (Part.ETCD, ("", "", "12"), True),
        (Part.ETCD, ("", "", ""), False),
    ],
)
def test_a_node_restarts_only_what_the_cluster_can_spare(tmp_path, monkeypatch, part, working, waits):
    """The strings list the numbers of the machines, API servers and etcd members that work. This is node 1."""
    context, (healthy, api_servers, members) = first_master(tmp_path), working
    for member in MEMBERS:
        presence = {"machine": member.name, "role": "master", "address": member.address}
        context.cloud.put(Keys("u1").presence(member.name), json.dumps(presence).encode())
    write(phases.fingerprint_file(context), b"")
    monkeypatch.setattr(other_machines, "is_ready", lambda address: address.split(".")[2] in healthy)
    monkeypatch.setattr(readiness, "not_ready", lambda address, _: None if address.split(".")[2] in api_servers else "")
    monkeypatch.setattr(health, "responds_ok", lambda url, timeout: url.split(".")[2] in members)
    assert bool(readiness.reason_to_wait(context, [part])) is waits


def worker(name, digest="old", ready="True", **annotations):
    metadata = {"name": name, "labels": {LABEL: digest, GROUP_LABEL: name[0]}}
    keys = {"request": REQUEST, "error": ERROR}
    return {
        "metadata": {**metadata, "annotations": {keys[key]: value for key, value in annotations.items()}},
        "status": {"conditions": [{"type": "Ready", "status": ready}]},
    }


def group(done, asked, size):
    finished = [worker(f"a{i:02}", "new") for i in range(done)]
    busy = [worker(f"a{i:02}", request="new/2") for i in range(done, done + asked)]
    return [*finished, *busy, *(worker(f"a{i:02}") for i in range(done + asked, size))]


@pytest.mark.parametrize(
    ("workers", "ask"),
    [
        (group(0, 0, 40), ["a00"]),
        (group(0, 1, 40), []),
        (group(2, 0, 40), ["a02", "a03"]),
        (group(20, 1, 40), ["a21", "a22", "a23"]),
        ([*group(40, 0, 40), *(worker(f"b{i:02}") for i in range(40))], ["b00"]),
        ([worker("a1", ready="False"), worker("a2")], ["a2"]),
        ([worker("a1", ready="False", request="new/2"), worker("a2")], []),
        ([worker("a1", request="new/1", error="new/1 kubelet: bad")], ["a1"]),
    ],
)
def test_workers_follow_in_growing_batches(workers, ask):
    assert plan(workers, "new", "new/2").ask == ask


def test_a_workers_error_stops_the_others():
    workers = [worker("a1", request="new/2", error="new/2 kubelet: bad"), worker("a2")]
    assert plan(workers, "new", "new/2") == Plan(failure=("a1", "kubelet: bad"))


def guard_with(monkeypatch, is_broken, has_pods=lambda node: True):
    """Replace the application checks. Return the list of the nodes on which they ran after a change."""
    tested = []

    def run_checks(context, node, skipped, patience, excluded=()):
        tested.append(node)
        return [failed(Check.DNS, node, "no answer")] if is_broken(node) else []

    passed = frozenset({Check.PODS, Check.DNS})
    monkeypatch.setattr(guard, "before", lambda _, node: guard.Guard(node, passed if has_pods(node) else frozenset()))
    monkeypatch.setattr(guard, "run_checks", run_checks)
    monkeypatch.setattr(rollout.leadership, "take", lambda _, components: tested.extend(components))
    return tested


def test_a_value_that_breaks_applications_is_rolled_back_at_the_first_node(nodes, monkeypatch):
    tested = guard_with(monkeypatch, lambda _: nodes[0].values == {"2"})
    failure = deploy(nodes, NEW).failure
    assert "check `dns` failed on master-1: no answer" in failure.message
    assert tested == [Part.SCHEDULER, "master-1"]
    assert [(node.values, len(node.restarts)) for node in nodes] == [({"1"}, 6), ({"1"}, 0), ({"1"}, 0)]


def test_the_checks_run_once_at_the_first_node_that_can_run_pods(nodes, monkeypatch):
    tested = guard_with(monkeypatch, lambda node: node == "master-1", lambda node: node != "master-1")
    assert deploy(nodes, NEW).count(Role.MASTER) == 3
    assert tested == [Part.SCHEDULER, "master-2"]


@pytest.mark.parametrize(("broken", "changed"), [("", ["a1", "a2", "b1"]), ("a1", ["a1"]), ("b1", ["a1", "a2", "b1"])])
def test_the_first_worker_of_each_group_is_tested_before_the_next_worker_changes(nodes, monkeypatch, broken, changed):
    tested, asked = guard_with(monkeypatch, lambda node: node == broken), []

    def read_plan(context):
        pending = [name for name in ("a1", "a2", "b1") if name not in asked and context.configuration == NEW]
        return Plan(ask=pending[:1], pending=pending, group=pending[0][0]) if pending else Plan()

    monkeypatch.setattr(rollout.workers, "read_plan", read_plan)
    monkeypatch.setattr(rollout.workers, "ask", lambda _, names: asked.extend(names))
    deploy(nodes, NEW)
    progress = deploy(nodes, NEW)
    assert (asked, tested[2:]) == (changed, [name for name in changed if name != "a2"])
    assert (progress.failure.machine if progress.failure else "", progress.workers_done) == (broken, not broken)
