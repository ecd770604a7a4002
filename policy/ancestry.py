"""Look up the declarations of a resource's ancestors, for the scenario and for values that a preview lacks."""

from typing import Final

from kube_ha.control_plane.scenarios import Scenario
from kube_ha.policy import declared
from kube_ha.policy.properties import Properties
from kube_ha.policy.resources import CONTROL_PLANE, Resource

COMPONENTS: Final = "kube-ha:*"


class Ancestry:
    """Parents and declarations of the resources seen so far. Pulumi passes a component before its children."""

    def __init__(self) -> None:
        self._parents: dict[str, str] = {}
        self._scenarios: dict[str, Scenario] = {}
        self._components: dict[str, Properties] = {}

    def record(self, resource: Resource) -> None:
        self._parents[resource.urn] = resource.parent
        if resource.is_a(COMPONENTS):
            self._components[resource.urn] = resource.properties
        if resource.is_a(CONTROL_PLANE) and (scenario := declared.scenario(resource)):
            self._scenarios[resource.urn] = scenario

    def has_seen(self, urn: str) -> bool:
        return urn in self._parents

    def scenario(self, urn: str) -> Scenario:
        """Return the scenario of the resource or of its nearest control plane ancestor. The default is production."""
        return self._scenarios.get(self._nearest(urn, self._scenarios), declared.DEFAULT_SCENARIO)

    def component(self, urn: str) -> Properties:
        """Return the inputs of the nearest kube-ha component above a resource, or empty properties if there is none."""
        return self._components.get(self._nearest(urn, self._components), Properties({}))

    def _nearest(self, urn: str, candidates: dict[str, Scenario] | dict[str, Properties]) -> str:
        while urn and urn not in candidates:
            urn = self._parents.get(urn, "")
        return urn
