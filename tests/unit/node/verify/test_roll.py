"""The first new node of a rolling update must pass the checks that its predecessor passed."""

import dataclasses
from types import SimpleNamespace

import pytest

from kube_ha.local.provider import progress
from kube_ha.node.base import codes
from kube_ha.node.base.machine import Role
from kube_ha.node.configuration import leadership
from kube_ha.node.healing import other_machines
from kube_ha.node.kubernetes.api.nodes import CONTROL_PLANE
from kube_ha.node.verify import guard, roll, roll_state
from kube_ha.node.verify.results import Check, Outcome, Result, failed
from tests.support.agent.fixtures import context_of, document
from tests.support.agent.memory_cloud import MemoryCloud
from tests.support.agent.recorded import MEMBERS, agent_status


class Cluster:
    """Three control plane nodes. The checks in `broken` fail."""

    def __init__(self, folder, monkeypatch):
        self.folder, self.objects, self.nodes = folder, {}, {}
        self.broken, self.runs, self.leases = {Check.VOLUME}, [], []
        monkeypatch.setattr(guard, "run_checks", self.run_checks)
        monkeypatch.setattr(guard, "before", self.before)
        monkeypatch.setattr(other_machines, "control_plane_statuses", self.statuses)
        monkeypatch.setattr(leadership, "take", lambda *_: self.leases.append("take"))
        monkeypatch.setattr(leadership, "hand_back", lambda *_: self.leases.append("hand back"))
        for member in MEMBERS:
            self.boot(member.name, "old")

    def run_checks(self, context, node, skipped, patience, excluded=()):
        self.runs.append(node)
        checks = [check for check in (Check.PODS, Check.DNS, Check.VOLUME) if check not in skipped]
        return [failed(c, node, "no") if c in self.broken else Result(c, node, Outcome.PASSED) for c in checks]

    def before(self, context, node):
        return guard.Guard(node, guard.passed_checks(self.run_checks(context, node, (), 0), node))

    def statuses(self, context):
        return [
            agent_status(
                machine=name,
                template=other.instance.template,
                message="; ".join(other.warnings.values()),
                codes=tuple(other.warnings),
            )
            for name, other in self.nodes.items()
            if other is not context
        ]

    def boot(self, name, template):
        machine = document(name, MEMBERS, role=Role.MASTER)
        context = context_of(machine, self.folder / name, lambda instance: MemoryCloud(instance, self.objects))
        context.instance, context.booted = dataclasses.replace(context.instance, template=template), True
        self.nodes[name], step = context, roll.RollChecks()
        step._load(context)
        return lambda: step.look(context)

    def replace(self, name, template):
        """Replace a node, and return a function that runs its step."""
        roll.before_leaving(self.nodes[name])
        return self.boot(name, template)


@pytest.fixture
def cluster(tmp_path, monkeypatch):
    return Cluster(tmp_path, monkeypatch)


def test_only_the_first_node_of_each_update_is_tested_and_an_old_failure_does_not_stop_it(cluster):
    look = cluster.replace("master-2", "new")
    assert roll.reason_to_wait(cluster.nodes["master-1"]) == f"master-2: {roll_state.PENDING_TEXT}"
    look()
    assert roll.reason_to_wait(cluster.nodes["master-1"]) == ""
    for name in ("master-1", "master-3"):
        cluster.replace(name, "new")()
    assert (cluster.runs, cluster.leases) == (["master-2"] * 2, ["take"])
    cluster.replace("master-3", "newer")()
    assert cluster.runs[2:] == ["master-3"] * 2


def test_a_new_failure_stops_the_update_until_the_node_is_repaired(cluster):
    look = cluster.replace("master-1", "bad")
    cluster.broken.add(Check.DNS)
    look()
    assert "check `dns` failed on master-1" in roll.reason_to_wait(cluster.nodes["master-3"])
    assert cluster.leases == ["take", "hand back"]

    cluster.replace("master-1", "also bad")()
    assert "check `dns` failed" in roll.reason_to_wait(cluster.nodes["master-3"])
    cluster.broken.remove(Check.DNS)
    cluster.replace("master-1", "good")()
    assert roll.reason_to_wait(cluster.nodes["master-3"]) == ""


def test_the_user_can_accept_a_failure(cluster):
    look, context = cluster.replace("master-1", "new"), cluster.nodes["master-1"]
    cluster.broken.add(Check.DNS)
    look()
    assert "add [dns] to kube-ha:skipChecks" in context.warnings[codes.CHECKS_FAILED]
    context.configuration = context.configuration.model_copy(update={"revision": "1-a", "skipped_checks": ("dns",)})
    look()
    assert not context.warnings


def test_a_rollback_does_not_fail_for_the_machine_that_it_replaces():
    view = SimpleNamespace(
        group="g", template="bad", ready=True, phase="ready", message="", codes=[codes.CHECKS_FAILED]
    )
    assert progress.has_stopped_update(view, {"g": "bad"})
    assert not progress.has_stopped_update(view, {"g": "old"})


def test_only_a_current_lease_request_of_another_control_plane_node_counts():
    def node(name, expiry, labels):
        request = {leadership.LABEL.format(component="kube-scheduler"): expiry}
        return {"metadata": {"name": name, "labels": {**labels, **request}}}

    master = {CONTROL_PLANE: ""}
    all_nodes = [node("own", "101", master), node("dead", "99", master), node("worker", "102", {})]
    assert leadership.requests([*all_nodes, node("other", "103", master)], "own", 100) == {("kube-scheduler", "103")}
