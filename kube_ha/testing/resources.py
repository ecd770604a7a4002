"""Types for a mocked Pulumi resource and for the list of resources that mocked lookups search."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Any

Properties = Mapping[str, Any]


@dataclass(frozen=True)
class Resource:
    """A mocked resource. Property names are camelCase, as in the Pulumi engine."""

    type: str
    name: str
    id: str
    inputs: Properties
    outputs: Properties = field(default_factory=dict)
    provider: str = ""
    """Name of the resource's provider; empty for the default provider."""


class Inventory(list[Resource]):
    def of_type(self, type_: str) -> list[Resource]:
        return [resource for resource in self if resource.type == type_]

    def find(self, type_: str, *, id_ends: str) -> Resource:
        """Return the resource whose ID ends with `id_ends`, ignoring case. Raise `LookupError` if there is none."""
        for resource in self.of_type(type_):
            if resource.id.lower().endswith(id_ends.lower()):
                return resource
        raise LookupError(
            f"no mocked {type_} has an ID that ends with {id_ends!r}. Create the resource in the program, or"
            " add it with Mocks.add()"
        )


Lookup = Callable[[Properties, Properties, Inventory], Properties]
"""Type of a function that mocks a Pulumi lookup, such as `getSubnet`. It takes the lookup's arguments, the provider's
settings and the mocked resources, and returns the lookup's result.
"""
