"""Tests of `kube-ha check`, and of how `kube-ha up` uses its result."""

from types import SimpleNamespace
from typing import Any

import pytest

from kube_ha.cli.checks import check
from kube_ha.operations.base.finding import Finding, fact, problem
from kube_ha.operations.base.refused import RefusedError
from tests.support.program.stacks import ROOT


def engine(stack: str, *types: str) -> Any:
    return SimpleNamespace(stack=stack, repository=ROOT, resources=lambda: [{"type": name} for name in types])


def set_findings(monkeypatch: pytest.MonkeyPatch, *findings: Finding) -> None:
    monkeypatch.setattr("kube_ha.cli.clouds.aws.check.findings", lambda *_: iter(findings))


def test_problem_fails_the_check_and_stops_up(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    set_findings(monkeypatch, fact("account 1"), problem("5 of 11"))
    assert check.check(engine("prod-aws")) == 1
    assert "stack prod-aws:\n  account 1\n  problem: 5 of 11\n" in capsys.readouterr().err
    with pytest.raises(RefusedError, match="stack prod-aws was not changed"):
        check.require_usable_account(engine("prod-aws"))
    set_findings(monkeypatch, fact("account 1"))
    assert check.check(engine("prod-aws")) == 0
    check.require_usable_account(engine("prod-aws"))


def test_local_stack_has_no_account_check() -> None:
    check.require_usable_account(engine("local"))
    with pytest.raises(RefusedError, match="there is no cloud account"):
        check.check(engine("local"))


def test_problem_is_only_a_warning_for_a_running_managed_cluster(monkeypatch, capsys) -> None:
    set_findings(monkeypatch, problem("EKS does not offer Kubernetes 1.32"))
    with pytest.raises(RefusedError):
        check.require_usable_account(engine("prod-eks", "aws:ec2/vpc:Vpc"))
    check.require_usable_account(engine("prod-eks", "aws:eks/cluster:Cluster"))
    assert "the update continues" in capsys.readouterr().err
