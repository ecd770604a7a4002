"""Results of the account and upgrade checks, in one format for all clouds."""

from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from enum import StrEnum
from fnmatch import fnmatchcase

from kube_ha.control_plane.bill import Bill


class Kind(StrEnum):
    """Severity of a check result. The enum value is the prefix of the printed line."""

    FACT = ""
    NOTE = "note: "
    PROBLEM = "problem: "
    """Severity of a check result that would make the update fail."""


@dataclass(frozen=True)
class Finding:
    """One result of a check, printed as one line. If it reports a problem, the text ends with the fix."""

    kind: Kind
    text: str
    monthly_dollars: float = field(default=0.0, compare=False)
    """The stack's estimated cost, in the one finding that states it."""
    name: str = field(default="", compare=False)
    """Name under which a user can accept this problem, or empty if it cannot be accepted."""

    def __str__(self) -> str:
        return f"{self.kind}{self.text}"


def run_checks[ErrorT: Exception](
    checks: Mapping[str, Iterable[Finding]], error_type: type[ErrorT], describe_error: Callable[[ErrorT], str]
) -> Iterator[Finding]:
    """Yield the results of each check.

    If a check raises `error_type`, yield a note that names the check and the error, and continue with the next check.
    """
    for label, findings in checks.items():
        try:
            yield from findings
        except error_type as error:
            yield note(f"could not check {label} ({describe_error(error)})")


def capacity_findings(initial: Iterable[Finding], grown: Iterable[Finding]) -> Iterator[Finding]:
    """Yield the results of the quota checks for two cluster sizes.

    `initial` holds the results for the initial size, and `grown` for the maximum size. A problem at the maximum size is
    only a note and does not block the update.
    """
    findings = list(initial)
    yield from findings
    if not any(finding.kind is Kind.PROBLEM for finding in findings):
        shortages = (finding.text for finding in grown if finding.kind is Kind.PROBLEM)
        yield from (
            note(f"if all worker groups grow to their maximum size, a quota will be too low. {text}")
            for text in shortages
        )


def fact(text: str) -> Finding:
    return Finding(Kind.FACT, text)


def note(text: str) -> Finding:
    return Finding(Kind.NOTE, text)


def problem(text: str, name: str = "") -> Finding:
    return Finding(Kind.PROBLEM, text, name=name)


def accept(findings: Iterable[Finding], patterns: Collection[str]) -> list[Finding]:
    """Turn the problems that match a pattern into notes, and add its name to each other problem that has one."""

    def decide(finding: Finding) -> Finding:
        if any(fnmatchcase(finding.name.lower(), pattern.strip().lower()) for pattern in patterns):
            return note(f"{finding.name} is accepted: {finding.text}")
        return problem(f"{finding.text}. To accept this, add {finding.name} to kube-ha:acceptedFindings")

    return [decide(finding) if finding.name else finding for finding in findings]


def cost_findings(bill: Bill, grown: Bill) -> Iterator[Finding]:
    """Yield the monthly cost, total first. `grown` is the bill with every worker group at its maximum size."""
    yield Finding(Kind.FACT, f"estimated cost: US$ {bill.dollars:,.0f} per month, based on {bill.source}", bill.dollars)
    if grown.dollars > bill.dollars:
        yield fact(f"the cost rises to US$ {grown.dollars:,.0f} per month with all worker groups at their maximum size")
    for item in bill.items:
        yield fact(
            f"{item.dollars:9,.2f}  {item.description}"
            if item.dollars
            else f"{'?':>9}  {item.description} (price unknown)"
        )
    yield fact(f"{'+':>9}  {bill.usage}, billed by usage")
