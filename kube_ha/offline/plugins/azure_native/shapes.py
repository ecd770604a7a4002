"""Property types of the Azure API, in one representation for both generations of the Azure SDK."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any


class Anything:
    """Any JSON value."""


@dataclass(frozen=True)
class Flag:
    """A boolean."""


@dataclass(frozen=True, kw_only=True)
class Number:
    whole: bool
    least: float | None = None
    most: float | None = None


@dataclass(frozen=True, kw_only=True)
class Text:
    """A string, including dates, durations and IDs."""

    accepted: tuple[str, ...] = ()
    """Allowed values. An empty tuple allows any value."""
    pattern: str | None = None
    shortest: int | None = None
    longest: int | None = None


@dataclass(frozen=True)
class Sequence:
    item: Any


@dataclass(frozen=True)
class Dictionary:
    """A mapping with user-defined keys."""

    value: Any


@dataclass(frozen=True)
class Object:
    """An object whose properties are defined by an Azure SDK model class."""

    model: Any


Shape = Anything | Flag | Number | Text | Sequence | Dictionary | Object


@dataclass(frozen=True, kw_only=True)
class Property:
    names: frozenset[str]
    """Names that pulumi-azure-native accepts: the API name in camelCase, or the client name from the API definition."""
    shape: Shape
    required: bool
    read_only: bool
    constant: bool = False


Properties = Mapping[str, Property]
"""Properties by their attribute name in the Azure SDK."""
