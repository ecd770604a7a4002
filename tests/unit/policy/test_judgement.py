"""Tests of how the scenario and strict mode turn a finding into a violation or an advisory."""

from collections.abc import Iterator
from dataclasses import replace

import pytest

from kube_ha.policy.ancestry import Ancestry
from kube_ha.policy.catalogue import RULES
from kube_ha.policy.judgement import judge
from kube_ha.policy.properties import UNKNOWN, Properties, UndecidedError
from kube_ha.policy.resources import Resource
from kube_ha.policy.rule import ALWAYS, NOT_IN_DEVELOPMENT, Level, ResourceRule, Rule, Severity
from kube_ha.settings.plans.scenarios import Scenario


def rule(**facts: object) -> Rule:
    given = {"name": "r", "why": "w.", "types": (), "severity": Severity.LOW, "satisfy": "s.", **facts}
    return Rule(**given)  # type: ignore[arg-type]


def findings() -> Iterator[str]:
    yield "wrong"
    raise UndecidedError("a.b")


@pytest.mark.parametrize(
    ("scenario", "strict", "violations", "advice"),
    [
        (Scenario.PRODUCTION, False, ["wrong"], ["undecided"]),
        (Scenario.PRODUCTION, True, ["wrong", "undecided"], []),
        (Scenario.DEVELOPMENT, False, [], ["wrong", "undecided"]),
        (Scenario.DEVELOPMENT, True, [], ["wrong", "undecided"]),
    ],
)
def test_enforcement_level_depends_on_the_scenario_and_strict_mode(
    scenario: Scenario, strict: bool, violations: list[str], advice: list[str]
) -> None:
    judgement = judge(rule(levels=NOT_IN_DEVELOPMENT), findings(), scenario, strict=strict)
    undecided = "this rule cannot be checked yet, because the value of a.b is unknown."
    assert judgement.violations == [undecided if line == "undecided" else line for line in violations]
    assert judgement.advice == [undecided if line == "undecided" else line for line in advice]


def test_every_rule_is_mandatory_for_a_critical_control_plane_unless_released_programs_break_it() -> None:
    advisory = {rule.name for rule in RULES.values() if rule.levels[Scenario.CRITICAL] is not Level.MANDATORY}
    assert advisory == {"pods-cannot-take-their-nodes", "cluster-types-are-checked"}


def test_no_rule_is_laxer_in_a_stricter_scenario() -> None:
    for policy_rule in RULES.values():
        levels = [policy_rule.levels[scenario] is Level.MANDATORY for scenario in Scenario]
        assert levels == sorted(levels), policy_rule.name


def test_exposure_rules_are_mandatory_in_every_scenario() -> None:
    private = ("snapshot-buckets-are-private", "nobody-has-ssh-from-everywhere", "apis-name-their-clients")
    assert all(RULES[name].levels == ALWAYS for name in private)


def make_resource(name: str, kind: str, parent: str = "", **properties: object) -> Resource:
    return Resource(type=kind, name=name, urn=name, parent=parent, properties=Properties(properties))


def test_resource_inherits_the_scenario_of_its_control_plane() -> None:
    ancestry = Ancestry()
    for resource in (
        make_resource("stack", "pulumi:pulumi:Stack"),
        make_resource("plane", "kube-ha:aws:ControlPlane", "stack", scenario="development"),
        make_resource("group", "kube-ha:aws:MachineGroup", "plane"),
        make_resource("machine", "aws:autoscaling/group:Group", "group"),
        make_resource("beside", "aws:s3/bucket:Bucket", "stack"),
    ):
        ancestry.record(resource)
    assert ancestry.scenario("machine") is Scenario.DEVELOPMENT
    assert ancestry.scenario("plane") is Scenario.DEVELOPMENT
    assert ancestry.scenario("beside") is Scenario.PRODUCTION
    assert ancestry.scenario("never-seen") is Scenario.PRODUCTION


def test_component_declaration_is_used_when_a_policy_document_is_unknown() -> None:
    statement = {"Effect": "Allow", "Action": ["s3:*"], "Resource": "unknown"}
    role = make_resource("role", "aws:iam/rolePolicy:RolePolicy", policy=UNKNOWN)
    declared = replace(role, component=Properties({"policy": {"Statement": [statement]}}))
    for resource, kind, expected in (
        (role, "advice", "this rule cannot be checked yet"),
        (declared, "violations", "an IAM policy statement allows the wildcard action s3:*"),
    ):
        policy_rule = RULES["no-policy-allows-everything"]
        assert isinstance(policy_rule, ResourceRule)
        (line,) = getattr(judge(policy_rule, policy_rule.check(resource, {}), Scenario.PRODUCTION, strict=True), kind)
        assert line.startswith(expected)


def test_unknown_rule_setting_is_rejected_by_name() -> None:
    with pytest.raises(ValueError, match=r"policy r has no setting moost\. .* Valid settings: most"):
        rule(schema={"most": {"default": 7}}).configured({"moost": 9})


def test_omitted_rule_settings_get_their_defaults() -> None:
    assert rule(schema={"most": {"default": 7}, "least": {"default": 1}}).configured({"least": 3}) == {
        "most": 7,
        "least": 3,
    }


def test_unknown_value_is_present_but_cannot_be_read() -> None:
    given = Properties({"key": UNKNOWN, "list": ["a", UNKNOWN], "group": {"inner": UNKNOWN}})
    assert given.has("key")
    assert given.has("key.inside")
    for path, read in (("key", given.text), ("list", given.texts), ("group.inner", given.flag), ("key.b", given.any)):
        with pytest.raises(UndecidedError, match=path.replace("key.b", "key")):
            read(path)
