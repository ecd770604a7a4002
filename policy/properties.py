"""Read a resource's properties. Missing or mistyped values never crash a rule. Unknown values raise UndecidedError."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from enum import Enum
from math import isfinite
from typing import Any, Final


class Unknown(Enum):
    """Placeholder for a value that is not known during a preview."""

    UNKNOWN = "unknown"


UNKNOWN: Final = Unknown.UNKNOWN


class UndecidedError(Exception):
    """A rule needs a value that is not known during a preview. The message is the value's path."""


class UnverifiableError(UndecidedError):
    """A rule needs a value that no run of this program will know. This is never a violation."""


@dataclass(frozen=True)
class Properties:
    """The properties of a resource, or a nested group of them.

    Paths are dotted, such as `vpcConfig.subnetIds`. Each getter returns an empty value for a missing property. It does
    the same for a value of the wrong type, because providers do not always follow their schemas.

    Raises:
        UndecidedError: The value is unknown in a preview. Every getter except `has` and `known` raises this error.
    """

    values: Mapping[str, Any]
    path: str = ""

    def full_path(self, path: str) -> str:
        return f"{self.path}.{path}" if self.path else path

    def has(self, path: str) -> bool:
        """Return whether the property is set. An unknown value counts as set."""
        try:
            return self.any(path) not in (None, "", [], {})
        except UndecidedError:
            return True

    def known(self, path: str) -> Any:
        """Return the property, or None if it is unknown."""
        try:
            return self.any(path)
        except UndecidedError:
            return None

    def any(self, path: str) -> Any:
        current: Any = self.values
        for part in path.split("."):
            if not isinstance(current, Mapping):
                return None
            current = current.get(part)
            if current is UNKNOWN:
                raise UndecidedError(self.full_path(path))
        return current

    def text(self, path: str) -> str:
        value = self.any(path)
        return value if isinstance(value, str) else ""

    def flag(self, path: str) -> bool | None:
        """Return the property at `path` as a boolean, or None. Accept "true" and "false", which some providers send."""
        value = self.any(path)
        if isinstance(value, str):
            return {"true": True, "false": False}.get(value.lower())
        return value if isinstance(value, bool) else None

    def number(self, path: str) -> float | None:
        """Return the property at `path` as a number, or None. Accept numeric strings, which some providers send."""
        value = self.any(path)
        if isinstance(value, bool):
            return None
        try:
            number = float(value)
        except TypeError, ValueError:
            return None
        return number if isfinite(number) else None

    def group(self, path: str) -> Properties:
        value = self.any(path)
        return Properties(value if isinstance(value, Mapping) else {}, self.full_path(path))

    def items(self, path: str) -> Sequence[Any]:
        """Return the list at `path`, or an empty sequence. Raise UndecidedError if an item is not known yet."""
        value = self.any(path)
        if isinstance(value, str) or not isinstance(value, Sequence):
            return ()
        if UNKNOWN in value:
            raise UndecidedError(self.full_path(path))
        return value

    def texts(self, path: str) -> Sequence[str]:
        return [item for item in self.items(path) if isinstance(item, str)]

    def one_or_many(self, *paths: str) -> list[str]:
        """Return the strings at these paths. Each path may hold one string or a list."""
        return [text for path in paths for text in ([self.text(path)] if self.text(path) else self.texts(path))]

    def groups(self, path: str) -> Iterator[Properties]:
        for index, item in enumerate(self.items(path)):
            if isinstance(item, Mapping):
                yield Properties(item, self.full_path(f"{path}[{index}]"))
