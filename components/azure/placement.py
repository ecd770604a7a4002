"""Resource group, region and tags that a control plane's Azure resources share."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import TypedDict

import pulumi


class PlacementArguments(TypedDict):
    resource_group_name: pulumi.Input[str]
    location: str
    tags: Mapping[str, str]


@dataclass(frozen=True, kw_only=True)
class Placement:
    resource_group: pulumi.Input[str]
    location: str
    tags: Mapping[str, str]

    @property
    def arguments(self) -> PlacementArguments:
        return {"resource_group_name": self.resource_group, "location": self.location, "tags": self.tags}
