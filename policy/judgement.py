"""Sort a rule's findings into violations and advice."""

from collections.abc import Iterator
from dataclasses import dataclass, field

from kube_ha.control_plane.scenarios import Scenario
from kube_ha.policy.properties import UndecidedError
from kube_ha.policy.rule import Level, Rule


@dataclass
class Judgement:
    violations: list[str] = field(default_factory=list)
    """Findings that are reported at the rule's configured enforcement level."""
    advice: list[str] = field(default_factory=list)
    """Findings that are always reported as advisory."""


def judge(rule: Rule, findings: Iterator[str], scenario: Scenario, *, strict: bool) -> Judgement:
    """Sort findings by the rule's level in this scenario.

    Args:
        strict: Report a violation if a mandatory rule needs a value that is not known yet.
    """
    judgement = Judgement()
    mandatory = rule.levels[scenario] is Level.MANDATORY
    reported = judgement.violations if mandatory else judgement.advice
    try:
        # Append one at a time, to keep the findings from before an unknown value stops the rule.
        for finding in findings:
            reported.append(finding)
    except UndecidedError as unknown:
        undecided = f"cannot be checked yet: the value of {unknown} is unknown."
        (reported if strict else judgement.advice).append(undecided)
    return judgement
