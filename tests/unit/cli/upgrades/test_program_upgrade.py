"""`kube-ha upgrade` with published patches, and for programs other than Kubernetes."""

import json
from types import SimpleNamespace

import pytest

from kube_ha.cli.base.engine import EngineError
from kube_ha.cli.upgrades import program_upgrade, upgrade, upgrade_rollout
from kube_ha.control_plane.stack_versions import StackVersions
from kube_ha.node.verify.results import Check, Outcome, Result, failed
from kube_ha.operations.base.refused import RefusedError
from kube_ha.releases import NEWEST, NEXT_MINOR, minor_of
from kube_ha.settings.stack import load
from kube_ha.settings.versions import program_versions
from kube_ha.toolchain.debian import debian_lock
from kube_ha.toolchain.downloads import published
from kube_ha.toolchain.tools.install_method import InstallMethodError
from kube_ha.toolchain.tools.release_tools import MODULES
from tests.support.cli.upgrade_stacks import OLDER, FakeManagedStack, FakeStack, no_machines

__all__ = ["no_machines"]

RUNC, ETCD, PATCH = f"{minor_of(NEWEST.runc)}.99", f"{NEWEST.etcd}.99", f"{NEWEST.minor}.99"


class Stack(FakeStack):
    def __init__(self):
        super().__init__(NEWEST.kubernetes)
        self.steps, self.named, self.fails = [], {}, False
        self.before["programs"] = self.versions().programs()

    def settings(self):
        return load({f"kube-ha:{key}": value for key, value in self.config.items()})

    def versions(self):
        return StackVersions(program_versions.fill_in(self.settings(), self.before), self.before)

    def resources(self):
        resources = super().resources()
        resources[0]["inputs"]["programs"] = self.named
        return resources

    def read(self, *arguments):
        name, _, nested = arguments[-4].removeprefix("kube-ha:").partition(".")
        self.config[name] = json.dumps({nested: arguments[-3]}) if nested else arguments[-3]

    def up(self):
        self.steps.append("up")
        self.named = self.versions().chosen()
        if self.fails:
            raise EngineError("master-1 did not become ready")
        self.before["programs"] = self.versions().programs()
        return super().up()


@pytest.fixture
def stack(no_machines, monkeypatch):
    def verify(versions, *_, **__):
        if "404" in repr(versions.release):
            raise InstallMethodError("it was not found")

    monkeypatch.setattr(StackVersions, "verify", verify)
    monkeypatch.setattr(debian_lock, "built_in_date", lambda *_: "20200101T000000Z")
    monkeypatch.setattr(upgrade, "check_self_managed", lambda engine, *_: engine.steps.append("checks"))
    monkeypatch.setattr(upgrade, "take_verified_snapshot", lambda engine: engine.steps.append("snapshot"))
    monkeypatch.setattr(program_upgrade, "up", lambda engine: engine.up())
    monkeypatch.setattr(program_upgrade, "Collector", lambda engine, _: SimpleNamespace(collect=lambda: engine))
    monkeypatch.setattr(program_upgrade, "assess", lambda engine: engine.report)
    result = Stack()
    result.report = SimpleNamespace(healthy=True, updating=[], warnings=[], problems=[])
    return result


def test_a_newer_patch_gets_checks_and_a_snapshot_but_the_way_back_needs_none(stack):
    program_upgrade.run(stack, {"runc": f"v{RUNC}", "etcd": ETCD})
    assert stack.steps == ["checks", "snapshot", "up"]
    assert {"runc": RUNC, "etcd": ETCD}.items() <= stack.before["programs"].items()
    program_upgrade.run(stack, {"runc": NEWEST.runc})
    assert stack.steps[3:] == ["up"]
    assert {"runc": NEWEST.runc, "etcd": ETCD}.items() <= stack.before["programs"].items()


def test_a_failed_update_names_both_ways_and_resumes_without_checks(stack):
    stack.fails = True
    with pytest.raises(
        EngineError, match=rf"(?s)not become ready.*--runc {RUNC}`. To roll back.*--runc {NEWEST.runc}`"
    ):
        program_upgrade.run(stack, {"runc": RUNC})
    stack.fails = False
    program_upgrade.run(stack, {"runc": RUNC})
    assert stack.steps == ["checks", "snapshot", "up", "up"]


def test_a_stuck_machine_fails_the_upgrade(stack):
    stack.report.updating = ["master-2"]
    with pytest.raises(EngineError, match=r"no progress for 20 minutes \(remaining: master-2\)"):
        program_upgrade.run(stack, {"runc": RUNC})


def test_a_broken_application_fails_the_upgrade(stack, monkeypatch):
    runs = iter([[Result(Check.DNS, "master-1", Outcome.PASSED)], [failed(Check.DNS, "master-1", "no answer")]])
    monkeypatch.setattr(upgrade_rollout, "application_results", lambda _: next(runs))
    with pytest.raises(EngineError, match=r"(?s)check `dns` failed.*To roll back"):
        program_upgrade.run(stack, {"runc": RUNC})


def test_refreshing_debians_programs_writes_the_current_time(stack):
    program_upgrade.run(stack, {"debian": "now"})
    assert stack.steps == ["checks", "snapshot", "up"]
    assert stack.before["programs"]["debian"] == stack.config["debianSnapshot"] > "20260101T000000Z"


@pytest.mark.parametrize(
    ("requested", "message"),
    [({"runc": "0.1.1"}, "--runc 0.1.1: kube-ha:runcVersion"), ({"etcd": f"{NEWEST.etcd}.404"}, "Nothing was changed")],
)
def test_a_wrong_version_changes_nothing(stack, requested, message):
    config = dict(stack.config)
    with pytest.raises(RefusedError, match=message):
        program_upgrade.run(stack, requested)
    assert (stack.config, stack.steps) == (config, [])


def test_a_kubernetes_patch_that_does_not_exist_changes_nothing(stack):
    with pytest.raises(RefusedError, match=r"not found\. Nothing was changed"):
        upgrade.upgrade(stack, f"{NEWEST.minor}.404")
    assert "kubernetesVersion" not in stack.config
    assert stack.steps == []


def test_an_unchecked_kubernetes_version_in_the_stack_file_does_not_come_along(stack):
    stack.config["kubernetesVersion"] = PATCH
    with pytest.raises(RefusedError, match=f"--to {PATCH}` first"):
        program_upgrade.run(stack, {"runc": RUNC})


def test_a_managed_cluster_is_refused(no_machines):
    with pytest.raises(RefusedError, match="the cloud chooses"):
        program_upgrade.run(FakeManagedStack(), {"runc": RUNC})


def test_the_list_has_the_published_patches_that_the_stack_can_reach(stack, monkeypatch, capsys):
    older = f"{minor_of(OLDER)}.99"
    kubernetes = ["1.20.1", older, f"{NEWEST.minor}.0", f"{NEWEST.minor}.98", PATCH, f"{NEXT_MINOR}.0-rc.0", "1.99.0"]
    listed = {MODULES["kubernetes"]: kubernetes, MODULES["runc"]: [RUNC, "9.0.0"]}
    monkeypatch.setattr(published, "go_versions", lambda module, _: listed.get(module, []))
    upgrade.upgrade(stack, "")
    lines = capsys.readouterr().err.splitlines()[1:]
    assert [line.partition("--stack s ")[2] for line in lines] == [
        f"--to {NEXT_MINOR}.0-rc.0 (untested: needs kube-ha:allowUntestedVersion)",
        f"--to {PATCH}",
        f"--to {NEWEST.minor}.98",
        f"--to {older}",
        f"--runc {RUNC}",
    ]
