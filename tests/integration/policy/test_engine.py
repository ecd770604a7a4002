"""Tests of the policy pack under the real Pulumi engine."""

import json
import shutil
from pathlib import Path

import pytest

from kube_ha.policy import drift
from tests.support.policy.broken import TABLE
from tests.support.policy.echo import Echo, serving
from tests.support.policy.engine import Engine
from tests.support.policy.engine_fixtures import engine, provider
from tests.support.policy.good import GOOD
from tests.support.policy.minimal_clusters import ADVISORY_VIOLATIONS, MANDATORY_VIOLATIONS
from tests.support.policy.programs import Program, Ref, changed

__all__ = ["engine", "provider"]

pytestmark = [
    pytest.mark.skipif(shutil.which("pulumi") is None, reason='pulumi is not on PATH: eval "$(make -s env)"'),
]

REPRESENTATIVE = (
    "masters-span-zones",  # reads a control plane declaration
    "machines-stand-where-declared",  # validates the whole stack
    "snapshot-buckets-outlive-the-stack",  # reads a resource option
)
"""One rule of each kind. test_broken_programs.py covers all rules without the engine."""


def test_compliant_programs_pass_preview_and_up(tmp_path: Path, provider: tuple[Echo, str]) -> None:
    engine = Engine(tmp_path, provider[1])
    program = {**GOOD["local"](), **GOOD["aks"](), **GOOD["workloads"]()}
    for result in (engine.preview(program, CI="true"), engine.up(program, CI="true")):
        assert result.status == 0, result.output
        assert result.violations == [], result.output


def test_noncompliant_program_fails_preview(engine: Engine) -> None:
    program = GOOD["local"]()
    for broken in TABLE:
        if broken.rule in REPRESENTATIVE and broken.passed == "local":
            program = broken.change(program)
    result = engine.preview(program)
    assert (result.rules(), result.rules("advisory")) == (set(REPRESENTATIVE), set()), result.output
    assert result.status != 0


def test_third_party_managed_clusters_violate_the_expected_rules(engine: Engine) -> None:
    clusters = {key: resource for build in MANDATORY_VIOLATIONS for key, resource in distinct(build()).items()}
    result = engine.preview(clusters)
    for build, refused in MANDATORY_VIOLATIONS.items():
        (kind,) = (resource.type for resource in build().values() if resource.name == "cluster")
        assert result.rules(kind=kind) == refused, result.output
        assert all(f"{rule}: " in result.output for rule in ADVISORY_VIOLATIONS[build]), result.output
    assert result.status != 0


def distinct(program: Program) -> Program:
    """Key each cluster by its type, because two clouds both name their resource Cluster."""
    return {resource.type if resource.name == "cluster" else key: resource for key, resource in program.items()}


def test_cost_related_rules_are_advisory_in_development(engine: Engine) -> None:
    program = changed(GOOD["aws"](), "ControlPlane/plane", "scenario", "development")
    single_zone = changed(program, "LoadBalancer/plane", "enableCrossZoneLoadBalancing", False)
    result = engine.preview(single_zone)
    assert result.status == 0, result.output
    assert "balancers-span-zones: enableCrossZoneLoadBalancing is not set" in result.output


def test_undecidable_rule_is_reported_and_fails_in_ci_unless_it_waits_for_the_update(engine: Engine) -> None:
    program = changed(GOOD["aws"](), "RolePolicy/masters", "policy", Ref("Bucket/plane"))
    program = changed(program, "TargetGroup/plane", "healthCheck.path", Ref("Bucket/plane"))
    ordered = {key: program[key] for key in sorted(program, key=lambda key: key.startswith(("RolePolicy", "Target")))}
    outside_ci, in_ci = engine.preview(ordered), engine.preview(ordered, CI="true")
    assert (
        "no-policy-allows-everything: this rule cannot be checked yet, because the value of policy" in outside_ci.output
    )
    assert (outside_ci.status, outside_ci.rules()) == (0, set()), outside_ci.output
    assert in_ci.rules() == {"health-checks-ask-for-readiness", "dead-masters-leave-in-time"}, in_ci.output
    assert in_ci.status != 0


@pytest.mark.parametrize(
    ("configuration", "message"),
    [
        (
            {"members-are-odd": {"most": "many"}},
            "members-are-odd: most: Invalid type. Expected: integer, given: string",
        ),
        (
            {"members-are-odd": {"maximum": 9}},
            "policy members-are-odd has no setting maximum. Remove it from the policy pack's configuration."
            " Valid settings: most",
        ),
    ],
)
def test_invalid_policy_configuration_is_rejected_with_accepted_values(
    engine: Engine, configuration: dict[str, object], message: str
) -> None:
    path = engine.folder / "configuration.json"
    path.write_text(json.dumps(configuration))
    result = engine.preview(GOOD["local"](), "--policy-pack-config", str(path))
    assert message in result.output
    assert result.status != 0


def test_drift_check_reports_changes_and_violations_without_changing_state(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capfd: pytest.CaptureFixture[str]
) -> None:
    with serving() as (echo, providers):
        engine = Engine(tmp_path, providers)
        assert engine.up(GOOD["gke"]()).status == 0
        for name, value in engine.environment.items():
            monkeypatch.setenv(name, value)
        echo.touched = {"cluster-id": {"location": "europe-west1-b"}, "api-errors-id": None}
        assert drift.main("test", tmp_path) == 1
        output = capfd.readouterr().out
        echo.touched = {}
        assert drift.main("test", tmp_path) == 0
    assert 'Cluster cluster: location changed from "europe-west1" to "europe-west1-b"' in output
    assert "AlertPolicy api-errors: was deleted" in output
    assert "[mandatory] [severity: critical]  clusters-span-zones" in output
    assert "no changes made outside Pulumi" in capfd.readouterr().out


def test_drift_check_explains_why_it_cannot_read_a_stack(
    engine: Engine, monkeypatch: pytest.MonkeyPatch, capfd: pytest.CaptureFixture[str]
) -> None:
    for name, value in engine.environment.items():
        monkeypatch.setenv(name, value)
    assert drift.main("nobody", engine.folder) == 2
    assert "stack nobody: cannot read the resources:" in capfd.readouterr().err
