"""Base class for groups of settings."""

from collections import Counter
from collections.abc import Sequence
from typing import Any

from pydantic import BaseModel, ConfigDict, ValidationInfo, field_validator
from pydantic.alias_generators import to_camel


class Group(BaseModel):
    """A group of settings. It is immutable, uses camelCase keys in the stack file, and rejects unknown keys."""

    model_config = ConfigDict(frozen=True, extra="forbid", alias_generator=to_camel, populate_by_name=True)

    @field_validator("*", mode="before")
    @classmethod
    def reject_boolean_as_number(cls, value: Any, info: ValidationInfo) -> Any:
        """Reject a boolean for an integer setting, because Python would treat true as 1."""
        if isinstance(value, bool) and cls.model_fields[str(info.field_name)].annotation in (int, int | None):
            raise ValueError("expected a number")
        return value


def require_unique(names: Sequence[str]) -> None:
    """Raise ValueError if a list in the settings has the same item more than once."""
    if duplicates := [name for name, times in Counter(names).items() if times > 1]:
        raise ValueError(f"{duplicates[0]} is listed more than once; remove the duplicate")
