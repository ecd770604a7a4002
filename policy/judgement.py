"""Split the problems that a policy rule finds into violations, which stop an update, and advisory warnings."""

from collections.abc import Iterator
from dataclasses import dataclass, field

from kube_ha.policy.properties import UndecidedError, UnverifiableError
from kube_ha.policy.rule import Level, Rule
from kube_ha.settings.plans.scenarios import Scenario


@dataclass
class Judgement:
    violations: list[str] = field(default_factory=list)
    """Problems that stop the update, unless the user has lowered the rule's enforcement level."""
    advice: list[str] = field(default_factory=list)
    """Problems that are reported as warnings and never stop the update."""


def judge(rule: Rule, findings: Iterator[str], scenario: Scenario, *, strict: bool) -> Judgement:
    """Sort a rule's findings into violations and warnings.

    The findings are violations if the rule is mandatory in `scenario`. Otherwise they are warnings.

    Args:
        strict: Whether a value that is unknown in a preview also violates a mandatory rule.
    """
    judgement = Judgement()
    mandatory = rule.levels[scenario] is Level.MANDATORY
    reported = judgement.violations if mandatory else judgement.advice
    try:
        # Append one at a time, to keep the findings from before an unknown value stops the rule.
        for finding in findings:
            reported.append(finding)
    except UnverifiableError as unknown:
        judgement.advice.append(f"this program does not show {unknown}. Check this rule yourself.")
    except UndecidedError as unknown:
        undecided = f"this rule cannot be checked yet, because the value of {unknown} is unknown."
        (reported if strict and not rule.waits_for_values else judgement.advice).append(undecided)
    return judgement
