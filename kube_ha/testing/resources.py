"""The resources that the mocks know."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Any

Properties = Mapping[str, Any]


@dataclass(frozen=True)
class Resource:
    """A mocked resource. Property names are camelCase, as the engine has them."""

    type: str
    name: str
    id: str
    inputs: Properties
    outputs: Properties = field(default_factory=dict)
    provider: str = ""
    """Name of the resource's provider; empty for the default provider."""


class Inventory(list[Resource]):
    """The resources that lookups can find."""

    def of_type(self, type_: str) -> list[Resource]:
        return [one for one in self if one.type == type_]

    def find(self, type_: str, *, id_ends: str) -> Resource:
        """Return the resource whose ID ends like this. Raises `LookupError`."""
        for one in self.of_type(type_):
            if one.id.lower().endswith(id_ends.lower()):
                return one
        raise LookupError(
            f"the mocks know no {type_} {id_ends}. Create it in the program, or describe it with Mocks.add()"
        )


Lookup = Callable[[Properties, Properties, Inventory], Properties]
"""Answers a lookup, given its arguments, its provider's settings, and the known resources."""
