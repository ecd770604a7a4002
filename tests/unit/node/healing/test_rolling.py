"""Machines replace themselves one at a time."""

import dataclasses
import json
from pathlib import Path
from unittest.mock import Mock

import pytest

from kube_ha.node.agent.loop import Loop
from kube_ha.node.base import size
from kube_ha.node.base.cloud import CloudError
from kube_ha.node.base.step import Context
from kube_ha.node.etcd import health
from kube_ha.node.etcd.lock import ClusterLock
from kube_ha.node.etcd.record import Keys, Record, State
from kube_ha.node.healing import other_machines
from kube_ha.node.healing import rolling as rolling_module
from kube_ha.node.healing.agent_status import Status
from kube_ha.node.healing.rolling import LOCK_SECONDS, PURPOSE, Rolling
from kube_ha.node.healing.status import Reporter
from kube_ha.node.verify import roll_state
from tests.support.agent.recorded import MEMBERS, RecordingStep, agent_status, cloud_of, first_master
from tests.support.rendering.fixtures import with_kubernetes


@pytest.fixture
def context(tmp_path: Path) -> Context:
    return first_master(tmp_path)


@pytest.fixture(autouse=True)
def messages(monkeypatch: pytest.MonkeyPatch) -> dict[str, str]:
    """A map to which a test adds the status messages of other agents, by name."""
    by_name: dict[str, str] = {}
    names = {member.address: member.name for member in MEMBERS}

    def status(address: str) -> Status:
        name = names.get(address, "")
        return agent_status(machine=name, message=by_name.get(name, "healthy"))

    monkeypatch.setattr(other_machines, "fetch_status", status)
    return by_name


@pytest.fixture
def others(context: Context, monkeypatch: pytest.MonkeyPatch) -> set[str]:
    """A set to which a test adds the names of unhealthy machines. All machines are registered."""
    unhealthy: set[str] = set()
    for member in MEMBERS:
        presence = {"machine": member.name, "role": "master", "address": member.address}
        context.cloud.put(Keys("u1").presence(member.name), json.dumps(presence).encode())
    names = {member.address: member.name for member in MEMBERS} | {f"10.0.9.{n}": f"master-{n}" for n in (4, 5)}
    monkeypatch.setattr(other_machines, "is_ready", lambda address: names[address] not in unhealthy)
    monkeypatch.setattr(
        health, "responds_ok", lambda url, timeout: names[url.split("/")[2].split(":")[0]] not in unhealthy
    )
    monkeypatch.setattr(rolling_module, "TERMINATION_TIMEOUT_SECONDS", 0)
    return unhealthy


def change_template(context: Context) -> None:
    cloud_of(context).own_instance = dataclasses.replace(cloud_of(context).own_instance, desired_template="new")


def replaced(context: Context, *, whole: bool = True) -> list[str]:
    """Run one tick and return the reasons for replacement. A machine that requests replacement must exit."""
    ended = False
    try:
        Rolling(context, lambda: None).tick(healthy=whole)
    except SystemExit:
        ended = True
    assert ended is bool(cloud_of(context).replacements)
    return cloud_of(context).replacements


def test_failed_checks_on_a_new_node_hold_up_the_update_but_not_a_repair(context, others, messages):
    messages["master-2"] = roll_state.failure_text("DNS is down")
    change_template(context)
    assert replaced(context) == []
    context.replacement_reason = "the kubelet hangs"
    assert replaced(context)


def test_changed_template_replaces_the_machine_after_its_steps_shut_down(context: Context, others: set[str]) -> None:
    calls: list[str] = []
    loop = Loop(context, (RecordingStep("a", calls), RecordingStep("b", calls)), Reporter(context))
    loop.once()
    change_template(context)
    with pytest.raises(SystemExit, match="did not terminate this machine"):
        Rolling(context, loop.leave).tick(healthy=True)
    assert calls[-2:] == ["leave b", "leave a"]
    assert cloud_of(context).reports[-1][:2] == (False, "leaving")
    assert cloud_of(context).replacements == ["its group's template changed"]


def test_an_unchanged_template_replaces_nothing(context: Context, others: set[str]) -> None:
    assert not replaced(context)


def test_unhealthy_machine_also_waits_for_the_others_before_replacement(context: Context, others: set[str]) -> None:
    context.replacement_reason = "kubelet is still unhealthy after 3 restarts within an hour"
    others.add("master-3")
    assert not replaced(context, whole=False)
    others.clear()
    assert replaced(context, whole=False) == ["kubelet is still unhealthy after 3 restarts within an hour"]


def test_no_machine_is_replaced_while_another_is_not_ready(context: Context, others: set[str]) -> None:
    change_template(context)
    others.add("master-3")
    assert not replaced(context)


def test_no_machine_is_replaced_while_a_member_is_a_learner(
    context: Context, others: set[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    """A learner passes health checks, but does not count for quorum."""
    change_template(context)
    monkeypatch.setattr(health, "responds_ok", lambda url, timeout: not url.endswith("non_learner"))
    assert not replaced(context)


def test_machine_registers_again_periodically(context: Context, monkeypatch: pytest.MonkeyPatch) -> None:
    """If the registration is deleted, all other machines wait for this one before they are replaced."""
    monkeypatch.setattr(rolling_module, "CHECK_SECONDS", -1)
    monkeypatch.setattr(rolling_module, "REGISTRATION_SECONDS", 0)
    rolling, key = Rolling(context, lambda: None), Keys("u1").presence("master-1")
    for _ in range(2):
        rolling.tick(healthy=False)
        assert context.cloud.get(key)
        context.cloud.delete(key)


@pytest.mark.parametrize(
    ("booted", "api", "away", "goes"),
    [
        (False, "refused", set(), True),
        (False, "refused", {"master-1", "master-2"}, True),
        (False, "refused", {"master-2"}, False),
        (False, None, set(), False),
        (True, "refused", set(), False),
    ],
    ids=["no API server starts", "no etcd starts", "the quorum needs it", "it has clients", "its template worked"],
)
def test_two_machines_with_a_broken_template_do_not_wait_for_each_other(
    context: Context, others: set[str], monkeypatch: pytest.MonkeyPatch, *, booted, api, away, goes
) -> None:
    monkeypatch.setattr(rolling_module, "BOOT_SECONDS", 0)
    monkeypatch.setattr(other_machines, "is_ready", lambda address: address != MEMBERS[1].address)
    monkeypatch.setattr(rolling_module, "not_ready", lambda *_: api)
    context.booted = booted
    others.update(away)
    change_template(context)
    assert bool(replaced(context, whole=False)) is goes


@pytest.mark.parametrize(("lacking", "goes"), [((), True), (("master-2",), False), (("master-1", "master-2"), True)])
def test_rolling_update_waits_for_the_network_plugin_only_if_this_node_has_it(
    context: Context, others: set[str], monkeypatch: pytest.MonkeyPatch, *, lacking, goes
) -> None:
    status = {"conditions": [{"type": "Ready", "status": "False", "message": "reason:NetworkPluginNotReady"}]}
    found = {"items": [{"metadata": {"name": name}, "status": status} for name in lacking]}
    monkeypatch.setattr("kube_ha.node.kubernetes.api.kubectl.Kubectl.get", lambda *_: found)
    context.machine = with_kubernetes(context.machine, pod_network=False)
    change_template(context)
    assert bool(replaced(context)) is goes


def test_no_machine_is_replaced_before_all_control_plane_nodes_register(context: Context, others: set[str]) -> None:
    change_template(context)
    context.cloud.delete(Keys("u1").presence("master-2"))
    assert not replaced(context)


def test_removed_control_plane_nodes_do_not_block_a_replacement(context: Context, others: set[str]) -> None:
    """Two of five nodes were removed. The machine document is outdated, but the stored cluster size is current."""
    change_template(context)
    keys = Keys("u1")
    for name in ("master-4", "master-5"):
        presence = {"machine": name, "role": "master", "address": f"10.0.9.{name[-1]}"}
        context.cloud.put(keys.presence(name), json.dumps(presence).encode())
        others.add(name)
    context.cloud.put(size.KEY, size.Size(masters=5).encode())
    assert not replaced(context), "the nodes may only be unreachable"
    context.cloud.put(size.KEY, size.Size(masters=3).encode())
    others.add("master-2")
    assert not replaced(context), "an expected node is unreachable"
    others.remove("master-2")
    assert replaced(context)
    assert {entry.key for entry in context.cloud.list("clusters/u1/machines/")} == {
        keys.presence(f"master-{number}") for number in (1, 2, 3)
    }


def set_etcd_members(context: Context, *names: str) -> None:
    """Write the cluster record with these etcd members."""
    members = {name: f"https://{name}:2380" for name in names}
    record = Record(generation=1, token="t", members=members, state=State.FORMED)  # noqa: S106
    context.cloud.put(Keys("u1").record, record.encode())


def set_stack_members(context: Context, *names: str) -> None:
    """Write the cluster size as the program does, with these members."""
    context.cloud.put(size.KEY, size.Size(masters=len(names), members=dict.fromkeys(names, "10.0.9.21")).encode())


def test_removed_members_do_not_block_a_replacement_once_they_left_etcd(context: Context, others: set[str]) -> None:
    """This machine's document still names master-3, which is gone."""
    change_template(context)
    others.add("master-3")
    key = Keys("u1").presence("master-3")
    presence = {"machine": "master-3", "role": "master", "member": True, "address": "10.0.3.21"}
    context.cloud.put(key, json.dumps(presence).encode())
    set_etcd_members(context, "master-1", "master-2", "master-3")
    Rolling(context, lambda: None).tick(healthy=True)
    set_stack_members(context, "master-1", "master-2")
    assert not replaced(context), "first etcd, then machines"
    set_etcd_members(context, "master-1", "master-2")
    assert replaced(context)
    assert key not in cloud_of(context).objects


def test_removed_machine_is_neither_replaced_nor_registered(context: Context, others: set[str]) -> None:
    key = Keys("u1").presence("master-1")
    context.cloud.delete(key)
    change_template(context)
    set_etcd_members(context, "master-2", "master-3")
    set_stack_members(context, "master-2", "master-3")
    assert not replaced(context)
    assert key not in cloud_of(context).objects


def test_removed_machine_postpones_termination_until_it_has_left_etcd(context: Context, others: set[str]) -> None:
    left: list[str] = []
    cloud_of(context).is_ending = True
    set_etcd_members(context, "master-1", "master-2", "master-3")
    set_stack_members(context, "master-2", "master-3")
    Rolling(context, lambda: left.append("master-1")).tick(healthy=True)
    assert (left, cloud_of(context).stayed) == ([], 1)
    context.cloud.delete(Keys("u1").record)
    Rolling(context, lambda: left.append("master-1")).tick(healthy=True)
    assert (left, cloud_of(context).stayed) == ([], 1), "the members will rewrite the record"
    set_etcd_members(context, "master-2", "master-3")
    with pytest.raises(SystemExit):
        Rolling(context, lambda: left.append("master-1")).tick(healthy=True)
    assert left == ["master-1"]


def test_invalid_or_incomplete_cluster_size_is_ignored(context: Context) -> None:
    context.cloud.put(size.KEY, b"five")
    assert size.read(context.cloud) is None
    context.cloud.put(size.KEY, b'{"masters": 3}')
    known = size.read(context.cloud)
    assert known is not None
    assert not known.is_removed("master-1")
    assert size.members(context.cloud) is None


def test_no_two_machines_are_replaced_at_once(context: Context, others: set[str]) -> None:
    change_template(context)
    ClusterLock(context.cloud, Keys("u1").lock, "master-2").acquire(PURPOSE, LOCK_SECONDS)
    assert not replaced(context)


def test_replacement_machine_releases_the_lock_only_when_healthy(context: Context, others: set[str]) -> None:
    ClusterLock(context.cloud, Keys("u1").lock, "master-1").acquire(PURPOSE, LOCK_SECONDS)
    rolling = Rolling(context, lambda: None)
    for whole, holder in ((False, "master-1"), (True, "")):
        rolling.tick(healthy=whole)
        assert context.lock.read()[0].holder == holder


@pytest.fixture
def impatient(context: Context, others: set[str], monkeypatch: pytest.MonkeyPatch) -> None:
    change_template(context)
    monkeypatch.setattr(rolling_module, "REQUEST_RETRY_SECONDS", 0.2)
    monkeypatch.setattr(rolling_module, "REQUEST_PAUSE_SECONDS", 0)


def test_replacement_request_is_retried_when_the_cloud_throttles(context, impatient, monkeypatch):
    replace_me, leave = Mock(side_effect=[CloudError("Throttling"), None]), Mock()
    monkeypatch.setattr(context.cloud, "replace_me", replace_me)
    with pytest.raises(SystemExit, match="did not terminate this machine"):
        Rolling(context, leave).tick(healthy=True)
    assert (leave.call_count, replace_me.call_count) == (1, 2)


def test_replacement_request_is_not_repeated_if_only_the_response_was_lost(context, impatient, monkeypatch):
    replace_me, let_go = Mock(side_effect=CloudError("timed out")), Mock()
    monkeypatch.setattr(context.cloud, "replace_me", replace_me)
    monkeypatch.setattr(context.cloud, "ending", lambda: replace_me.called)
    monkeypatch.setattr(context.cloud, "let_go", let_go)
    with pytest.raises(SystemExit, match="did not terminate this machine"):
        Rolling(context, Mock()).tick(healthy=True)
    assert (replace_me.call_count, let_go.call_count) == (1, 1)


@pytest.mark.parametrize("ending", [False, True], ids=["it asked", "the cloud began"])
def test_agent_exits_after_leaving_if_the_cloud_is_unreachable(context, impatient, monkeypatch, ending):
    """Otherwise the etcd step would treat the empty mount point as a wiped disk, and remove its own member."""
    monkeypatch.setattr(context.cloud, "ending", lambda: ending)
    for call in ("replace_me", "let_go"):
        monkeypatch.setattr(context.cloud, call, Mock(side_effect=CloudError("timed out")))
    with pytest.raises(SystemExit, match="timed out"):
        Rolling(context, Mock()).tick(healthy=True)


def test_agent_exits_after_leaving_if_the_lock_cannot_be_released(context, impatient, monkeypatch):
    def lose_the_bucket():
        monkeypatch.setattr(context.cloud, "put", Mock(side_effect=CloudError("no route to host")))

    with pytest.raises(SystemExit, match="no route to host"):
        Rolling(context, lose_the_bucket).tick(healthy=True)


@pytest.mark.parametrize("ending", [False, True], ids=["it asked", "the cloud began"])
def test_machine_keeps_serving_until_the_load_balancer_has_drained_it(context, impatient, monkeypatch, ending):
    calls = Mock()
    calls.await_drained.side_effect = lambda: calls.status(cloud_of(context).reports[-1][:2])
    for name in ("request_termination", "await_drained", "let_go"):
        monkeypatch.setattr(context.cloud, name, getattr(calls, name), raising=False)
    cloud_of(context).is_ending = ending
    Loop(context, (), Reporter(context))
    with pytest.raises(SystemExit):
        Rolling(context, calls.leave).tick(healthy=True)
    order = ["request_termination", "await_drained", "status", "leave", "let_go"]
    assert [name for name, *_ in calls.mock_calls] == order[ending:]
    calls.status.assert_called_once_with((False, "leaving"))


def test_machine_keeps_serving_if_the_cloud_refuses_to_drain_it(context, impatient, monkeypatch):
    leave = Mock()
    monkeypatch.setattr(context.cloud, "request_termination", Mock(side_effect=CloudError("denied")), raising=False)
    monkeypatch.setattr(context.cloud, "await_drained", Mock(), raising=False)
    Rolling(context, leave).tick(healthy=True)
    leave.assert_not_called()
    assert context.lock.read()[0].holder == ""
