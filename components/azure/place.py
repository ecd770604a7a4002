"""The location of a control plane's resources on Azure."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import TypedDict

import pulumi


class Arguments(TypedDict):
    """A place, as the SDK's resources take it."""

    resource_group_name: pulumi.Input[str]
    location: str
    tags: Mapping[str, str]


@dataclass(frozen=True, kw_only=True)
class Place:
    """A resource group, and what everything in it has in common."""

    resource_group: pulumi.Input[str]
    location: str
    tags: Mapping[str, str]

    @property
    def arguments(self) -> Arguments:
        """For a resource that is in the group, in its region, and carries its tags."""
        return {"resource_group_name": self.resource_group, "location": self.location, "tags": self.tags}
