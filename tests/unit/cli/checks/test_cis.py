"""Tests of `kube-ha cis`."""

import json
from collections.abc import Mapping
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from kube_ha.cli.checks import cis
from kube_ha.cli.checks.cis_table import CHECKS, Check, FileRule, SettingRule
from kube_ha.node.base.cloud import Instance
from kube_ha.node.etcd.record import Keys
from kube_ha.operations.base.object_store import ClusterStorage
from kube_ha.operations.base.refused import RefusedError
from tests.support.agent.memory_cloud import MemoryCloud
from tests.support.control_planes import built

MASTER = json.loads((Path(__file__).parent / "master.json").read_text())
"""Report of a control plane node of a local stack, reduced to the fields that the checks read."""
INSECURE_VALUES = "AlwaysAllow,AlwaysAdmit,ServiceAccount,NamespaceLifecycle,RotateKubeletServerCertificate=false"
CANDIDATE_VALUES = (None, "true", "false", True, False, "0s", "0", "none", "0.0.0.0:10249", INSECURE_VALUES)


@pytest.fixture
def memory() -> ClusterStorage:
    instance = Instance("i", "g", "m", "z", "10.0.0.1", "t", "t")
    return ClusterStorage("u1", MemoryCloud(instance, {}, {}))  # type: ignore[arg-type]


def write_reports(memory: ClusterStorage, **machines: Mapping[str, Any]) -> None:
    for name, facts in machines.items():
        memory.store.put(Keys(memory.uid).settings(name), json.dumps(facts).encode())


def test_check_numbers_cover_the_benchmark_without_gaps() -> None:
    last: dict[str, int] = {}
    for check in CHECKS:
        section, _, number = check.number.rpartition(".")
        assert int(number) == last.get(section, 0) + 1, check.number
        last[section] = int(number)
    assert last == {
        "1.1": 21,
        "1.2": 30,
        "1.3": 7,
        "1.4": 2,
        "2": 7,
        "3.1": 3,
        "3.2": 2,
        "4.1": 10,
        "4.2": 14,
        "4.3": 1,
    }


def test_default_control_plane_node_fails_no_check(memory: ClusterStorage, capsys: pytest.CaptureFixture[str]) -> None:
    write_reports(memory, one=MASTER, two=MASTER)
    assert cis.print_results(memory) == 0
    assert "one, two: 89 passed, 8 documented exceptions, 0 failed" in capsys.readouterr().out


@pytest.mark.parametrize(
    ("cloud", "summary"),
    [("hosts", "9 documented exceptions, 0 failed"), ("local", "8 documented exceptions, 1 failed")],
)
def test_fixed_node_name_is_an_exception_only_on_hosts(memory, capsys, cloud, summary):
    flags = {**MASTER["flags"], "kubelet": {"hostname-override": "one"}}
    write_reports(memory, one={**MASTER, "cloud": cloud, "flags": flags})
    cis.print_results(memory)
    assert summary in capsys.readouterr().out


def test_failure_names_the_machine(memory: ClusterStorage, capsys: pytest.CaptureFixture[str]) -> None:
    key = "/etc/kubernetes/pki/ca.key"
    files = {**MASTER["files"], key: {"owner": "root:root", "mode": "644"}}
    write_reports(memory, one=MASTER, two={**MASTER, "files": files})
    assert cis.print_results(memory) == 1
    assert f"FAIL: two: {key} has mode 644" in capsys.readouterr().out


@pytest.fixture(autouse=True)
def clock(monkeypatch):
    """Install a clock that only `sleep` advances. Each sleep runs the next function in `events`."""
    fake = SimpleNamespace(now=0.0, events=[])

    def sleep(seconds):
        fake.now += seconds
        if fake.events:
            fake.events.pop(0)()

    monkeypatch.setattr("kube_ha.node.base.waiting.time", SimpleNamespace(monotonic=lambda: fake.now, sleep=sleep))
    return fake


def test_command_waits_until_every_machine_has_reported(memory, clock, capsys):
    clock.events = [
        lambda: write_reports(memory, one=MASTER),
        lambda: write_reports(memory, two={**MASTER, "kubelet": {}}),
        lambda: write_reports(memory, two={**MASTER, "kube-proxy": {}, "flags": {**MASTER["flags"], "kube-proxy": {}}}),
        lambda: write_reports(memory, two=MASTER),
    ]
    assert cis.print_results(memory, {"one", "two"}) == 0
    assert clock.events == []
    assert "one, two: 89 passed" in capsys.readouterr().out


def test_expected_machines_come_from_the_state():
    state = [{"type": one.type, "inputs": one.inputs} for one in built("local-critical")]
    assert cis.machine_names(state) == {*(f"master-{n}" for n in "123"), *(f"member-{n}" for n in "12345")}
    assert cis.machine_names([]) == set()


def test_timeout_names_the_machines_that_did_not_report(memory: ClusterStorage) -> None:
    write_reports(memory, one=MASTER, two={**MASTER, "kubelet": {}}, member={**MASTER, "role": "etcd", "kubelet": {}})
    with pytest.raises(
        RefusedError, match=r"^cannot run the CIS checks: received no settings report from three, two within 180 s"
    ):
        cis.print_results(memory, {"one", "two", "three"})


@pytest.mark.parametrize(("flags", "expected"), [(None, "pass: not applicable"), ({}, "FAIL: one: metricsBind")])
def test_kube_proxy_is_checked_only_where_it_runs(
    memory: ClusterStorage, capsys: pytest.CaptureFixture[str], flags: dict[str, str] | None, expected: str
) -> None:
    write_reports(memory, one={**MASTER, "kube-proxy": {}, "flags": {**MASTER["flags"], "kube-proxy": flags}})
    assert cis.print_results(memory) == int(flags is not None)
    assert expected in capsys.readouterr().out


def test_stale_reports_are_ignored(memory: ClusterStorage) -> None:
    with pytest.raises(RefusedError, match="no settings report from any machine"):
        cis.print_results(memory)
    write_reports(memory, gone={})
    memory.store.clock = cis.STALE_SECONDS + 1  # type: ignore[attr-defined]
    write_reports(memory, here=MASTER)
    assert set(cis.read_reports(memory)) == {"here"}


@pytest.mark.parametrize("check", CHECKS, ids=lambda check: check.number)
def test_every_automated_check_can_fail(check: Check) -> None:
    rule = check.rule
    if rule is None:
        assert check.reason
    elif isinstance(rule, SettingRule):
        assert not all(rule.requirement.holds(value) for value in CANDIDATE_VALUES if fits(rule, value))
    elif isinstance(rule, FileRule):
        path = rule.pattern.replace("*", "a")
        assert rule.violation({"files": {path: {"owner": "somebody:root", "mode": "777"}}})
    else:
        same = {"sha256": "same"}
        files = {"/etc/kubernetes/pki/ca.crt": same, "/etc/kubernetes/pki/etcd/ca.crt": same}
        assert rule.violation({"files": files, "encryption": [["identity"]], "audit": []})


def fits(rule: SettingRule, value: object) -> bool:
    """Return whether the value has a type that the rule can evaluate."""
    try:
        rule.requirement.holds(value)
    except TypeError, ValueError, AttributeError:
        return False
    return True


def test_security_page_lists_every_exception_with_its_reason() -> None:
    page = (Path(__file__).parents[4] / "docs/security.md").read_text()
    rows = [line for line in page.splitlines() if line.startswith("| ") and line[2].isdigit() and line[3] == "."]
    reasons = [(check, reason) for check in CHECKS for reason in (check.reason, *check.cloud_reasons.values())]
    assert rows == [f"| {check.number} | {check.title} | {reason} |" for check, reason in reasons if reason]


def test_own_authorization_file_replaces_the_authorization_mode(memory: ClusterStorage) -> None:
    flags = {name: value for name, value in MASTER["flags"]["kube-apiserver"].items() if name != "authorization-mode"}
    for extra, status in (({}, 1), ({"authorization-config": "/etc/kubernetes/files/a.json"}, 0)):
        write_reports(memory, one={**MASTER, "flags": {**MASTER["flags"], "kube-apiserver": flags | extra}})
        assert cis.print_results(memory) == status


@pytest.mark.parametrize(
    ("last", "status"),
    [
        ({"level": "Request", "omitStages": ["RequestReceived"]}, 0),
        ({"level": "None"}, 1),
        ({"level": "Metadata", "verbs": ["create"]}, 1),
    ],
)
def test_own_audit_policy_must_end_with_a_rule_for_all_requests(
    memory: ClusterStorage, last: dict[str, Any], status: int
) -> None:
    secrets = {"level": "Metadata", "resources": [{"group": "", "resources": ["secrets"]}]}
    whole_group = {"level": "Request", "resources": [{"group": "apps"}]}
    write_reports(memory, one={**MASTER, "audit": [secrets, whole_group, last]})
    assert cis.print_results(memory) == status
