"""Property types of the Azure API, in one representation for both generations of the Azure SDK."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any


class Anything:
    """Any JSON value."""


@dataclass(frozen=True)
class Boolean:
    """A boolean."""


@dataclass(frozen=True, kw_only=True)
class Number:
    is_integer: bool
    minimum: float | None = None
    maximum: float | None = None


@dataclass(frozen=True, kw_only=True)
class Text:
    """A string, including dates, durations and IDs."""

    accepted: tuple[str, ...] = ()
    """Allowed values. An empty tuple allows any value."""
    pattern: str | None = None
    min_length: int | None = None
    max_length: int | None = None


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


Shape = Anything | Boolean | Number | Text | Sequence | Dictionary | Object


@dataclass(frozen=True, kw_only=True)
class Property:
    names: frozenset[str]
    """Names that pulumi-azure-native accepts: the API name in camelCase, or the client name from the API definition."""
    shape: Shape
    required: bool
    read_only: bool
    write_only: bool = False
    is_discriminator: bool = False


Properties = Mapping[str, Property]
"""Properties by their attribute name in the Azure SDK."""
