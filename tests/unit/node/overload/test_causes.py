"""The agent and `kube-ha status` name what overloads a machine."""

import json
import os
import shlex
from datetime import UTC, datetime, timedelta

import pytest

from kube_ha.cli.status import causes
from kube_ha.cli.status.assess import node_warnings
from kube_ha.cli.status.model import Observations
from kube_ha.node.base.files import write
from kube_ha.node.configuration import Configuration, Overload
from kube_ha.node.healing import cluster_health
from kube_ha.node.healing.heartbeat import Heartbeat
from kube_ha.node.healing.other_machines import shares_fault
from kube_ha.node.healing.remedies import Part, Remedy, decide
from kube_ha.node.kubernetes import audit, static_pods, stray_manifests
from kube_ha.node.kubernetes.static_pods import MANIFESTS
from kube_ha.node.overload import clients, memory_kills, restrictions, subjects
from kube_ha.node.overload.clients import Load
from kube_ha.node.overload.processors import Processors
from kube_ha.node.overload.usage import Group
from tests.support.agent.recorded import agent_status, only_master

UID = "be181ca1-39f3-4956-af67-5f33e5e98c1e"
POD = f"/kubepods.slice/kubepods-pod{UID.replace('-', '_')}.slice/cri-containerd-1.scope"


@pytest.mark.parametrize(
    ("scope", "cgroup", "container", "name"),
    [
        ("global_oom", "/kube-ha-etcd.service", "", "etcd"),
        ("oom_memcg=/kubepods.slice", POD, "", "the pod shop/database"),
        (f"oom_memcg={POD}", POD, "", None),
        ("oom_memcg=/kube-ha/kha-a.master-1", "/kube-ha/kha-a.master-1", "master-1", "etcd"),
        ("oom_memcg=/kube-ha/kha-a.master-10", "/kube-ha/kha-a.master-10", "master-1", None),
    ],
)
def test_kill_is_reported_if_this_machine_lacked_memory(scope, cgroup, container, name):
    record = f"6,9,2000000,-;oom-kill:constraint=C,mems_allowed=0,{scope},task_memcg={cgroup},task=etcd,pid=7,uid=0"
    assert memory_kills.victim(record, {UID: "shop/database"}, container) == (name and (name, 2))


def test_victims_and_ordinary_informers_are_not_heavy():
    storm, victim = Load("storm", "list", "pods"), Load("victim", "get", "pods")
    assert clients.heavy_loads({victim: [1] * 12, storm: [10] * 20}) == [storm]
    assert clients.heavy_loads({storm: [100]}) == []
    assert not clients.is_confirmed(victim, [{"FlowDistingsher": "storm"}] * 20)


def test_status_prints_the_cause_before_its_effect_with_a_quoted_command():
    user = "eve'; reboot #"
    warnings = {subjects.MEMORY: "killed", subjects.DATA_FULL: "full", "dns": "down"}
    beat = Heartbeat(time=0, instance="i", ready=False, phase="", message="", warnings=warnings)
    knowing = beat.model_copy(update={"culprits": {subjects.DATA_FULL: (user, "secrets")}})
    first, second = causes.find("prod", {"a": beat, "b": knowing})
    assert (first.message, second.message) == ("a, b: full", "a, b: killed")
    assert shlex.split(first.next_step.split("`")[1])[1:4] == ["throttle", f"--user={user}", "--resource=secrets"]


@pytest.mark.parametrize("pressure", ["DiskPressure", "MemoryPressure", "PIDPressure"])
def test_status_names_a_ready_worker_under_pressure(pressure):
    conditions = [{"type": kind, "status": "True"} for kind in ("Ready", pressure)]
    node = {"metadata": {"name": "worker-1"}, "spec": {}, "status": {"conditions": conditions}}
    (issue,) = node_warnings(Observations("prod", 0, {"management": "self-managed"}, nodes=[node]))
    assert pressure in issue.message
    assert issue.message.endswith("worker-1")


def test_last_termination_of_coredns_is_named():
    now = datetime.now(UTC)
    container = {
        "state": {"waiting": {"reason": "CrashLoopBackOff", "message": "back-off"}},
        "lastState": {"terminated": {"reason": "OOMKilled", "exitCode": 137, "finishedAt": now.isoformat()}},
    }
    spec = {"containers": [{"resources": {"limits": {"memory": "170Mi"}}}]}
    pod = {"metadata": {"name": "coredns-1"}, "spec": spec, "status": {"containerStatuses": [container]}}
    assert "CrashLoopBackOff after OOMKilled" in next(cluster_health.pod_problems(pod))
    assert "170Mi" in cluster_health.dns_memory_problem([pod], now)
    assert not cluster_health.dns_memory_problem([pod], now + timedelta(hours=1))


def test_only_copies_of_control_plane_manifests_are_named_and_set_aside(tmp_path):
    context = only_master(tmp_path)
    (folder := context.paths.root / MANIFESTS).mkdir(parents=True)
    manifest = "metadata:\n  name: {}\nspec:\n  containers:\n  - name: kube-scheduler\n".format
    kept = dict.fromkeys(("kube-apiserver.yaml", ".kube-apiserver.yaml.swp"), manifest("kube-apiserver"))
    kept |= {"second.yaml": manifest("kube-scheduler-2")}
    copies = {"kube-apiserver.yaml.bak": manifest('"kube-apiserver"\r')}
    copies |= {"old.json": json.dumps({"metadata": {"name": "kube-scheduler"}})}
    for name, text in (kept | copies).items():
        (folder / name).write_text(text)
    stray_manifests.check(context)
    assert all(name in context.warnings[stray_manifests.SUBJECT] for name in copies)
    stray_manifests.set_aside(context)
    assert {path.name for path in folder.iterdir()} == set(kept)
    assert len(list((context.paths.root / stray_manifests.SET_ASIDE).iterdir())) == len(copies)


def test_overloaded_api_server_is_not_restarted():
    remedies = [
        decide(Part.API_SERVER, 9999, [], etcd_serves=True, is_overloaded=flag).remedy for flag in (False, True)
    ]
    assert remedies == [Remedy.RESTART, Remedy.WAIT]


SHORT, READY = {"ready": False, "lacks_memory": True}, {"ready": True}
BROKEN, UNFIT = {"ready": False}, {"ready": True, "fit": False}


@pytest.mark.parametrize(
    ("statuses", "voters", "may_stop"),
    [
        ((SHORT,) * 5, (True,) * 5, True),
        ((SHORT, READY, SHORT), (True, True, True), True),
        ((SHORT, BROKEN, SHORT), (False, False, False), True),
        ((UNFIT, UNFIT, UNFIT), (True, True, True), True),
        ((SHORT, SHORT, SHORT), (True, True, False), False),
        ((SHORT, BROKEN, SHORT), (True, True, True), False),
        ((SHORT, {}, SHORT), (False, False, False), False),
        ((SHORT | READY, SHORT, SHORT), (True, True, True), False),
        ((READY, UNFIT, READY), (True, True, True), False),
    ],
)
def test_first_machine_may_stop_only_if_a_common_fault_gets_no_worse(statuses, voters, may_stop):
    parsed = (agent_status(**fields) if fields else None for fields in statuses)
    assert shares_fault(0, dict(enumerate(parsed)), dict(enumerate(voters))) is may_stop


@pytest.mark.parametrize(("writes", "named"), [(1, ""), (20, "writer")])
def test_single_write_does_not_make_a_user_the_cause_of_a_flood(tmp_path, writes, named):
    event = {"verb": "create", "user": {"username": "writer"}, "objectRef": {"resource": "secrets", "namespace": "a"}}
    write(tmp_path / audit.LOG.lstrip("/"), f"{json.dumps(event)}\n".encode() * writes)
    assert clients.find_writer(tmp_path, Group("secrets", "a")) == named


@pytest.mark.parametrize(("idle", "api_server", "expected"), [(0, 50, True), (0, 5, False), (40, 50, False)])
def test_clients_are_suspected_only_if_the_api_server_takes_the_processors(
    tmp_path, monkeypatch, idle, api_server, expected
):
    monkeypatch.setattr(static_pods, "processes", lambda _: [7])
    processors, results = Processors(), []
    for second in (1, 2):
        write(tmp_path / "proc/stat", f"cpu {(100 - idle) * second} 0 0 {idle * second} 0 0 0 0".encode())
        write(tmp_path / "proc/7/stat", f"7 (a) b) S{' 0' * 10} {api_server * second}{' 0' * 10}".encode())
        results.append(processors.are_saturated_by(tmp_path, "kube-apiserver"))
    assert results == [False, expected]


def test_protection_returns_after_a_killed_comparison(tmp_path):
    context = only_master(tmp_path)
    context.configuration = Configuration(overload=Overload(protect=True))
    write(marker := context.paths.root / restrictions.SUSPENDED, b"")
    assert not restrictions.are_enabled(context)
    os.utime(marker, (0, marker.stat().st_mtime - restrictions.SUSPENDED_SECONDS - 1))
    assert restrictions.are_enabled(context)
