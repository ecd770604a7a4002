"""A control plane node reports on the cloud's groups, replaces instances that never work, and tests new workers."""

from dataclasses import replace
from types import SimpleNamespace

import pytest

from kube_ha.node.base.cloud import Group, GroupInstance, Stage
from kube_ha.node.base.machine import Role
from kube_ha.node.etcd.record import Keys
from kube_ha.node.healing import groups_step
from kube_ha.node.healing.group_health import GroupView
from kube_ha.node.healing.group_report import FAILING, GroupReport
from kube_ha.node.kubernetes.api import node_watch
from kube_ha.node.kubernetes.api.kubectl import ReadError
from kube_ha.node.verify import guard
from kube_ha.node.verify.results import Check, Outcome, Result, failed
from kube_ha.node.workers.unready_workers import responsible_node
from tests.support.agent.fixtures import context_of, document
from tests.support.agent.memory_cloud import MemoryCloud
from tests.support.agent.nodes import node
from tests.support.agent.recorded import MEMBERS

NO_PLUGIN = {"ready": False, "message": "NetworkPluginNotReady"}


class Cluster(MemoryCloud):
    """A cloud with one group, and the Nodes of its cluster."""

    def start(self, context, monkeypatch):
        self.context, self.step, self.now = context, groups_step.MachineGroups(), 0.0
        self.group = Group(name="general", is_workers=True, template="lt:2", size=1, instances=())
        self.members, self.nodes = {}, {"master-1": node("master-1", master=True)}
        self.broken, self.runs, self.is_api_up = {}, [], True
        monkeypatch.setattr(groups_step, "time", SimpleNamespace(time=lambda: self.now, monotonic=lambda: self.now))
        monkeypatch.setattr(node_watch, "list_nodes", self.list_nodes)
        monkeypatch.setattr(guard, "run_checks", self.run_checks)
        monkeypatch.setattr(guard, "before", self.before)

    def list_nodes(self, _):
        if not self.is_api_up:
            raise ReadError("connection refused")
        return list(map(node_watch.summary, self.nodes.values()))

    def run_checks(self, context, name, skipped, patience, excluded):
        self.runs.append((name, set(excluded)))
        checks = (check for check in (Check.PODS, Check.DNS, Check.LOGS) if check not in skipped)
        return [
            failed(c, name, "no") if c in self.broken.get(name, ()) else Result(c, name, Outcome.PASSED) for c in checks
        ]

    def before(self, context, name, excluded):
        return guard.Guard(name, guard.passed_checks(self.run_checks(context, name, (), 0, excluded), name))

    def launch(self, name, stage=Stage.STARTING, *, outdated=False, joins=True, broken=()):
        self.members[name], self.broken[name] = GroupInstance(name, stage, outdated), broken
        if joins:
            self.nodes[name] = node(name, providerID=f"aws:///a/{name}")

    def after(self, seconds):
        self.now += seconds
        self.step.look(self.context)
        return GroupReport.model_validate_json(self.get(Keys(self.context.machine.uid).groups)[0]).groups["general"]

    def groups(self):
        return [replace(self.group, instances=tuple(self.members.values()))]

    def enter_service(self):
        return True

    def hold(self, group, instance):
        assert instance.stage is Stage.STARTING

    def admit(self, group, instance):
        self.members[instance.id] = replace(instance, stage=Stage.SERVING)

    def reject(self, group, instance):
        del self.members[instance.id]


@pytest.fixture
def cluster(tmp_path, monkeypatch):
    context = context_of(document("master-1", MEMBERS, role=Role.MASTER), tmp_path, lambda own: Cluster(own, {}))
    context.cloud.start(context, monkeypatch)
    return context.cloud


def test_worker_without_a_node_is_named_and_replaced_and_the_warning_lasts_until_another_joins(cluster):
    cluster.launch("i-1", Stage.SERVING, joins=False)
    assert cluster.after(0).reasons == {"i-1": "it has not joined the cluster"}
    assert not cluster.after(470).failure
    assert "i-1" in cluster.after(20).failure
    assert "i-1" in cluster.members
    cluster.after(120)
    assert cluster.members == {}
    cluster.launch("i-2", joins=False)
    cluster.step = groups_step.MachineGroups()
    cluster.after(15)
    assert "general: instance i-1 does not work" in cluster.context.warnings[FAILING]
    cluster.launch("i-2")
    cluster.after(15)
    assert (cluster.after(15).ready, cluster.context.warnings, cluster.runs) == (1, {}, [])


def test_loss_of_all_nodes_costs_one_worker_while_no_replacement_joins(cluster):
    cluster.group = replace(cluster.group, size=3)
    for name in ("i-1", "i-2", "i-3"):
        cluster.launch(name, Stage.SERVING, joins=False)
    for _ in range(3):
        cluster.after(700)
    cluster.launch("i-4", joins=False)
    cluster.after(700)
    assert list(cluster.members) == ["i-2", "i-3", "i-4"]


def test_outage_of_the_api_does_not_count_against_a_worker(cluster):
    cluster.launch("i-1", Stage.SERVING, joins=False)
    cluster.after(0)
    cluster.is_api_up = False
    cluster.after(3600)
    cluster.is_api_up = True
    assert not cluster.after(15).failure
    assert "i-1" in cluster.members


def test_worker_that_only_the_watch_has_missed_is_not_replaced(cluster):
    cluster.context.watched_nodes = dict(cluster.nodes)
    cluster.launch("i-1", Stage.SERVING)
    cluster.after(0)
    cluster.after(700)
    assert "i-1" in cluster.members


def test_revert_clears_the_failure_and_replaces_an_instance_without_an_agent_at_once(cluster):
    cluster.group = replace(cluster.group, is_workers=False)
    cluster.launch("i-1", joins=False)
    cluster.after(0)
    assert cluster.after(500).failure.endswith("its agent has not started")
    cluster.group = replace(cluster.group, template="lt:1")
    cluster.launch("i-1", joins=False, outdated=True)
    assert not cluster.after(15).failure
    assert cluster.members == {}


def test_only_the_first_new_worker_is_tested_and_an_old_failure_does_not_stop_it(cluster):
    cluster.launch("i-old", Stage.SERVING, outdated=True, broken=[Check.DNS])
    cluster.launch("i-1", broken=[Check.DNS])
    cluster.launch("i-2")
    assert cluster.after(0).is_verified
    assert cluster.runs == [("i-old", {"i-1", "i-2"}), ("i-1", {"i-2"})]
    assert {entry.stage for entry in cluster.members.values()} == {Stage.SERVING}


def test_workers_that_break_a_check_never_enter_service(cluster):
    cluster.launch("i-old", Stage.SERVING, outdated=True)
    cluster.launch("i-1", broken=[Check.LOGS])
    assert not cluster.after(0).failure
    cluster.launch("i-2", broken=[Check.LOGS])
    cluster.after(15)
    assert "instance i-2 was terminated, because the change breaks applications" in cluster.after(15).failure
    assert list(cluster.members) == ["i-old"]


def test_missing_network_plugin_is_accepted_unless_an_old_worker_has_it():
    new, old = GroupInstance("new", Stage.STARTING), GroupInstance("old", Stage.SERVING, is_outdated=True)
    by_id = {"new": node("new", **NO_PLUGIN), "old": node("old")}

    def admitted(*instances, own_plugin):
        group = Group(name="g", is_workers=True, template="t", size=1, instances=instances)
        return GroupView(group, by_id, own_plugin).to_admit()

    assert admitted(new, own_plugin=True) == [new]
    assert admitted(new, old, own_plugin=True) == admitted(new, own_plugin=False) == []
    assert responsible_node([node("master-1", master=True, **NO_PLUGIN)]) == "master-1"
    assert responsible_node([node("master-1", master=True, **NO_PLUGIN), node("master-2", master=True)]) == "master-2"


def test_terminating_worker_delays_an_update_only_if_it_is_outdated_and_has_a_node(cluster):
    cluster.launch("i-draining", Stage.LEAVING, outdated=True)
    cluster.launch("i-abandoned", Stage.LEAVING, outdated=True, joins=False)
    cluster.launch("i-scaled-in", Stage.LEAVING)
    assert cluster.after(0).reasons == {"i-draining": "it is being drained"}
