"""What AWS would refuse, on one line."""

from dataclasses import dataclass
from typing import Any

from tests.support.aws.published.asked import Asked

SHOWN = 120


@dataclass(frozen=True)
class Violation:
    """A property that AWS does not take."""

    resource: Asked
    property: str
    got: Any
    accepted: str
    rule: str
    """Where it stands."""

    def __str__(self) -> str:
        got = repr(self.got)
        shown = got if len(got) <= SHOWN else f"{got[:SHOWN]}… ({len(got)} characters)"
        where = f"{self.resource.type} {self.resource.name}: {self.property}"
        return f"{where}: got {shown}; accepted: {self.accepted} [{self.rule}]"
