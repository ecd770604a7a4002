"""Convert the rules to policies of the Pulumi policy SDK."""

import os
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final

from kube_ha.policy.properties import UNKNOWN, Properties
from kube_ha.policy.resources import Resource, matches
from kube_ha.policy.review import Review, Verdicts
from kube_ha.policy.rule import ResourceRule, Rule, StackRule

try:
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
except ImportError as error:
    raise ImportError(
        "the policy pack needs pulumi-policy 1.21, which needs protobuf 5. Run `pip install 'kube-ha[policy]'`. If your"
        " program needs another protobuf, name a separate virtualenv in PulumiPolicy.yaml"
    ) from error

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
        self.review = Review(strict=strict)
        self.ancestry = self.review.ancestry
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
        if isinstance(rule, ResourceRule) and rule.scope:
            return ScopedPolicy(self, rule, arguments)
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
            self._report(rule, self.review.of_resource(rule, from_validation_args(args), args.get_config()), report)

    def check_stack(self, rule: Rule, args: StackValidationArgs, report: ReportViolation) -> None:
        resources = map(from_policy_resource, args.resources)
        self._report(rule, self.review.of_stack(rule, resources, args.get_config()), report)

    def report_findings(self, rule: Rule, resource: Resource, findings: Iterator[str], report: ReportViolation) -> None:
        self._report(rule, iter([(resource, self.review.judge(rule, resource, findings))]), report)

    def _report(self, rule: Rule, verdicts: Verdicts, report: ReportViolation) -> None:
        for resource, judgement in verdicts:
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


class ScopedPolicy(ResourceValidationPolicy, StackValidationPolicy):
    """A policy that the SDK calls for each resource and for the stack, so that both calls have the user's level."""

    def __init__(self, pack: Pack, rule: ResourceRule, arguments: Mapping[str, Any]) -> None:
        Policy.__init__(self, **arguments)
        self._pack, self._rule = pack, rule

    def has_validation(self) -> bool:
        return True

    def has_remediation(self) -> bool:
        return False

    def validate(self, args: ResourceValidationArgs | StackValidationArgs, report_violation: ReportViolation) -> None:
        if isinstance(args, StackValidationArgs):
            self._pack.check_stack(self._rule, args, report_violation)
        else:
            self._pack.check_resource(self._rule, args, report_violation)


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
