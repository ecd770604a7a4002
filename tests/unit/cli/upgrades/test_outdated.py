"""`kube-ha outdated --stack`, and its result in `kube-ha status`."""

import json
from contextlib import ExitStack

import pytest

from kube_ha.cli.status import collect, show
from kube_ha.cli.status.assess import assess
from kube_ha.cli.upgrades.outdated import command
from kube_ha.control_plane.stack_versions import StackVersions
from kube_ha.operations.base.refused import RefusedError
from kube_ha.releases import NEWEST, minor_of
from kube_ha.settings.stack import load
from kube_ha.toolchain.debian import debian_index, debian_lock
from kube_ha.toolchain.downloads import published
from kube_ha.toolchain.tools.install_method import InstallMethodError
from kube_ha.toolchain.tools.release_tools import MODULES
from tests.support.cli.upgrade_stacks import FakeStack, no_machines
from tests.support.toolchain.fixtures import cache_root

__all__ = ["cache_root", "no_machines"]

PATCH, COREDNS = f"{NEWEST.minor}.99", f"{minor_of(NEWEST.coredns)}.99"


@pytest.fixture
def offers(no_machines, monkeypatch):
    """Return the newer published versions by name, which a test fills in."""
    newer = {}
    monkeypatch.setattr(published, "go_versions", lambda module, _: ["0.0.1", *newer.get(module, ())])
    monkeypatch.setattr(published, "python_versions", lambda package, _: ["0.0.1", *newer.get(package, ())])
    monkeypatch.setattr(
        debian_index,
        "read",
        lambda *_: {name: debian_lock.Package({"Version": found[0]}) for name, found in newer.items()},
    )
    return newer


@pytest.fixture
def stack():
    result = FakeStack(NEWEST.kubernetes)
    result.cluster = result.stack
    result.before |= StackVersions(
        load({f"kube-ha:{key}": value for key, value in result.config.items()}), {}
    ).to_save()
    return result


def status(stack, monkeypatch):
    """Return the line about patches and the warnings of `kube-ha status`, while the API and the cloud are down."""

    def unreachable(*_):
        raise RefusedError("down")

    resources = stack.resources()
    resources[0]["inputs"] |= {"cloud": "aws", "masters": [], "members": [{"name": "etcd-1", "zone": "a"}]}
    with monkeypatch.context() as patch:
        patch.setattr(stack, "resources", lambda: resources)
        patch.setattr(collect.Collector, "kubectl", property(unreachable))
        patch.setattr(collect.Collector, "_read_cloud", lambda *_: None)
        patch.setattr(published, "go_versions", None)
        report = assess(collect.Collector(stack, ExitStack()).collect())
    return dict(show.summary_lines(report))["patches"], [w.message for w in report.warnings if "patches" in w.message]


def test_every_kind_of_program_is_listed_with_its_next_step(stack, offers, capsys):
    offers |= {MODULES["kubernetes"]: [PATCH], MODULES["coredns"]: [COREDNS], MODULES["runc"]: ["9.0.0", "9.1.0-rc.1"]}
    offers |= {"haproxy": ["99-1"], "cryptography": ["999.0.0"]}
    assert command.run(stack, as_json=True) == command.BEHIND
    behind = {
        entry["name"]: (entry["fix"], entry["newest"], entry["next_step"])
        for entry in json.loads(capsys.readouterr().out)["behind"]
    }
    refresh = ("99-1", "99-1", "kube-ha upgrade --stack s --debian-snapshot now")
    assert behind == {
        "kubernetes": (PATCH, PATCH, f"kube-ha upgrade --stack s --to {PATCH}"),
        "runc": ("", "9.0.0", "install a newer kube-ha"),
        "coredns": (COREDNS, COREDNS, "install a newer kube-ha"),
        "cryptography (Python)": ("", "999.0.0", "install a newer kube-ha"),
        "haproxy (Debian bookworm)": refresh,
        "haproxy (Debian trixie)": refresh,
    }


def test_the_running_versions_count_and_not_those_of_the_installed_kube_ha(stack, offers, capsys):
    stack.before["programs"] |= {"coredns": "1.0.0", "debian": "20200101T000000Z"}
    offers[MODULES["coredns"]] = [NEWEST.coredns]
    assert command.run(stack) == command.BEHIND
    assert "coredns, Debian's programs:\n  kube-ha up --stack s" in capsys.readouterr().out


def test_status_repeats_the_last_look_until_the_patch_is_installed(stack, offers, monkeypatch):
    assert status(stack, monkeypatch) == ("not checked. Run `kube-ha outdated --stack s`", [])
    offers[MODULES["kubernetes"]] = [PATCH]
    command.run(stack)
    line, warnings = status(stack, monkeypatch)
    assert (line.partition(",")[0], warnings) == ("1 missing", [f"newer patches are published: kubernetes {PATCH}"])
    stack.before["kubernetesVersion"] = PATCH
    line, warnings = status(stack, monkeypatch)
    assert (line.partition(",")[0], warnings) == ("none missing", [])


def test_a_failed_look_is_not_reported_as_up_to_date(stack, offers, monkeypatch, capsys):
    def fail(*_):
        raise InstallMethodError("the proxy is unreachable")

    assert command.run(stack) == 0
    assert "nothing is outdated" in capsys.readouterr().err
    offers[MODULES["kubernetes"]] = [PATCH]
    command.run(stack)
    monkeypatch.setattr(published, "go_versions", fail)
    capsys.readouterr()
    assert command.run(stack) == command.INCOMPLETE
    printed = capsys.readouterr().err
    assert "nothing is outdated" not in printed
    assert "not checked: kubernetes, etcd" in printed
    assert status(stack, monkeypatch)[0].startswith("1 missing")
