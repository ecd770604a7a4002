"""The resources that earlier updates created for one control plane, read from the Pulumi state. Does no I/O."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, Self

Outputs = Mapping[str, Any]


@dataclass(frozen=True)
class Deployed:
    """Outputs of a control plane's deployed resources. Unlike the saved settings, they exist for every release."""

    resources: Mapping[tuple[str, str], Outputs] = field(default_factory=dict)
    """Maps the type and name of each resource to its outputs."""

    @classmethod
    def from_state(cls, state: Mapping[str, Any], cluster: str) -> Self:
        """Select the resources of the control plane named `cluster` from a stack's resources, which are keyed by URN.

        A URN does not name its parents. A resource therefore belongs to the longest control plane name that its own
        name starts with. For example, `shop-eu-nodes` belongs to `shop-eu`, even if there is also a cluster `shop`.
        """
        named = [(urn, resource, urn.split("::", 3)[-1]) for urn, resource in state.items()]
        clusters = {cluster, *(name for _, resource, name in named if resource["type"].endswith(":ControlPlane"))}

        def owner(name: str) -> str:
            return max((other for other in clusters if f"{name}-".startswith(f"{other}-")), key=len, default="")

        return cls(
            {
                (resource["type"], name): resource.get("outputs") or {}
                for urn, resource, name in named
                if ":ControlPlane$" in urn and owner(name) == cluster
            }
        )

    def outputs(self, type_: str, name: str) -> Outputs:
        """Return a resource's outputs, or an empty mapping if the resource does not exist."""
        return self.resources.get((type_, name), {})

    def of_type(self, type_: str) -> dict[str, Outputs]:
        """Return the outputs of all resources of a type, by name."""
        return {name: outputs for (kind, name), outputs in self.resources.items() if kind == type_}
