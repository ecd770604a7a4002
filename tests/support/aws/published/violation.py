"""A violation of an AWS rule, formatted as one line."""

from dataclasses import dataclass
from typing import Any

from tests.support.aws.published.recorded_resources import RecordedResource

SHOWN = 120


@dataclass(frozen=True)
class Violation:
    """A property value that AWS would refuse."""

    resource: RecordedResource
    property: str
    got: Any
    accepted: str
    rule: str
    """Source that documents the rule."""

    def __str__(self) -> str:
        got = repr(self.got)
        shown = got if len(got) <= SHOWN else f"{got[:SHOWN]}… ({len(got)} characters)"
        where = f"{self.resource.type} {self.resource.name}: {self.property}"
        return f"{where}: got {shown}; accepted: {self.accepted} [{self.rule}]"
