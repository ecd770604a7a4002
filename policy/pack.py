"""Convert the rules to policies of the Pulumi policy SDK."""

import os
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any, Final

from pulumi_policy import (
    EnforcementLevel,
    Policy,
    PolicyComplianceFramework,
    PolicyConfigSchema,
    PolicyResource,
    ReportViolation,
    ResourceValidationArgs,
    ResourceValidationPolicy,
    StackValidationArgs,
    StackValidationPolicy,
)
from pulumi_policy import Severity as PulumiSeverity
from pulumi_policy.proxy import UnknownValueError

from kube_ha.policy.ancestry import Ancestry
from kube_ha.policy.judgement import judge
from kube_ha.policy.properties import UNKNOWN, Properties
from kube_ha.policy.resources import Resource, Stack, matches
from kube_ha.policy.rule import ResourceRule, Rule, StackRule

ADVICE: Final = "advice"
STACK_ADVICE: Final = "stack-advice"
ADVICE_TEXT: Final = (
    "Reports warnings that do not stop the update. Some come from rules that are advisory for this stack."
    " Others come from rules that need a value that is still unknown."
)


class Pack:
    """The policies for one Pulumi run, and the state that they share between resources."""

    def __init__(self, rules: Sequence[Rule], *, strict: bool) -> None:
        """Store the rules of the policy pack.

        Args:
            strict: Whether a value that is unknown in a preview violates a mandatory rule.
        """
        self.rules = rules
        self.strict = strict
        self.ancestry = Ancestry()
        self.advice: defaultdict[str, list[str]] = defaultdict(list)
        """Maps each resource's URN to its warnings that are not reported yet.

        The policies `advice` and `stack-advice` report them after all rules have run.
        """

    @property
    def policies(self) -> list[Policy]:
        """Return one Pulumi policy for each rule, plus two advisory policies.

        A rule can be mandatory in production and advisory in development, but a Pulumi policy has a fixed level. The
        two advisory policies therefore report the warnings of all rules.
        """
        return [
            *(self.policy(rule) for rule in self.rules),
            ResourceValidationPolicy(ADVICE, ADVICE_TEXT, self.advise_resource, EnforcementLevel.ADVISORY),
            StackValidationPolicy(STACK_ADVICE, ADVICE_TEXT, self.advise_stack, EnforcementLevel.ADVISORY),
        ]

    def policy(self, rule: Rule) -> Policy:
        arguments: dict[str, Any] = {
            "name": rule.name,
            "description": rule.why,
            "enforcement_level": EnforcementLevel.MANDATORY,
            "severity": PulumiSeverity(rule.severity),
            "config_schema": PolicyConfigSchema({k: dict(v) for k, v in rule.schema.items()}) if rule.schema else None,
            "remediation_steps": rule.satisfy,
            "framework": framework(rule),
        }
        if isinstance(rule, ResourceRule):
            return ResourceValidationPolicy(
                validate=lambda args, report: self.check_resource(rule, args, report), **arguments
            )
        assert isinstance(rule, StackRule)  # noqa: S101 - for the type checker
        return StackValidationPolicy(validate=lambda args, report: self.check_stack(rule, args, report), **arguments)

    def check_resource(self, rule: ResourceRule, args: ResourceValidationArgs, report: ReportViolation) -> None:
        # Pulumi passes every resource to every policy. Convert it only once, since that is slower than most rules.
        if not self.ancestry.has_seen(args.urn):
            self.ancestry.record(from_validation_args(args))
        if matches(args.resource_type, rule.types):
            resource = replace(from_validation_args(args), component=self.ancestry.component(args.urn))
            self.report_findings(rule, resource, rule.check(resource, rule.configured(args.get_config())), report)

    def check_stack(self, rule: StackRule, args: StackValidationArgs, report: ReportViolation) -> None:
        stack = Stack(
            [
                replace(
                    from_policy_resource(resource),
                    component=self.ancestry.component(resource.urn),
                    input_names=self.ancestry.input_names(resource.urn),
                )
                for resource in args.resources
            ]
        )
        for subject in stack.of_type(*rule.types):
            self.report_findings(rule, subject, rule.check(subject, stack, rule.configured(args.get_config())), report)

    def report_findings(self, rule: Rule, resource: Resource, findings: Iterator[str], report: ReportViolation) -> None:
        judgement = judge(rule, findings, self.ancestry.scenario(resource.urn), strict=self.strict)
        for violation in judgement.violations:
            report(violation, resource.urn)
        if judgement.advice:
            self.advice[resource.urn] += [f"{rule.name}: {line}" for line in judgement.advice]

    def advise_resource(self, args: ResourceValidationArgs, report: ReportViolation) -> None:
        for line in self.advice.pop(args.urn, []):
            report(line, args.urn)

    def advise_stack(self, args: StackValidationArgs, report: ReportViolation) -> None:
        for urn in list(self.advice):
            for line in self.advice.pop(urn, []):
                report(line, urn)


def is_strict(environ: Mapping[str, str] = os.environ) -> bool:
    """Return whether the policy pack runs in strict mode, which `CI=true` turns on.

    In strict mode, a mandatory rule fails if a preview does not know a needed value. A warning would go unread in CI.
    """
    return environ.get("CI", "").lower() == "true"


def framework(rule: Rule) -> PolicyComplianceFramework | None:
    """Return the compliance checks (CIS, Checkov) that match a rule, in the policy SDK's format.

    The SDK accepts only one framework for each policy, so several names are joined with commas.
    """
    if not rule.identifiers:
        return None
    return PolicyComplianceFramework(
        name=", ".join(dict.fromkeys(str(identifier.framework) for identifier in rule.identifiers)),
        reference=", ".join(f"{identifier.framework} {identifier.reference}" for identifier in rule.identifiers),
    )


def from_validation_args(args: ResourceValidationArgs) -> Resource:
    """Return a `Resource` for the arguments of a Pulumi resource validation.

    Its properties are the resource's inputs.
    """
    return Resource(
        type=args.resource_type,
        name=args.name,
        urn=args.urn,
        properties=Properties(mark_unknowns(args.props)),
        protect=args.opts.protect,
        parent=args.opts.parent or "",
    )


def from_policy_resource(resource: PolicyResource) -> Resource:
    """Return a `Resource` for one resource of a Pulumi stack validation. Its properties are the resource's outputs."""
    return Resource(
        type=resource.resource_type,
        name=resource.name,
        urn=resource.urn,
        properties=Properties(mark_unknowns(resource.props)),
        protect=resource.opts.protect,
        parent=resource.parent.urn if resource.parent else "",
        dependencies={
            name: [source.urn for source in sources] for name, sources in resource.property_dependencies.items()
        },
    )


def mark_unknowns(value: Any) -> Any:
    """Return a copy of resource properties, with `UNKNOWN` in place of each value that is unknown in a preview.

    In the original properties, reading such a value raises an error.
    """
    if isinstance(value, Mapping):
        return {key: read_item(value, key) for key in value}
    if isinstance(value, Sequence) and not isinstance(value, str):
        return [read_item(value, index) for index in range(len(value))]
    return value


def read_item(container: Any, key: Any) -> Any:
    try:
        return mark_unknowns(container[key])
    except UnknownValueError:
        return UNKNOWN
