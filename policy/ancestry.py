"""Find the kube-ha components that contain a resource, so that policy rules can read the components' inputs.

The inputs include the scenario: development, production or critical. They are known in a preview, when some of the
resource's own properties are not.
"""

from dataclasses import replace
from typing import Final

from kube_ha.policy import declared
from kube_ha.policy.properties import Properties
from kube_ha.policy.resources import CONTROL_PLANE, Resource
from kube_ha.settings.plans.scenarios import Scenario

COMPONENTS: Final = "kube-ha:*"


class Ancestry:
    """Records the parent and the inputs of each resource.

    Pulumi sends a component to the policy pack before its children, so a resource's ancestors are always recorded.
    """

    def __init__(self) -> None:
        self._parents: dict[str, str] = {}
        self._inputs: dict[str, Properties] = {}
        self._scenarios: dict[str, Scenario] = {}
        self._components: dict[str, Properties] = {}

    def record(self, resource: Resource) -> None:
        self._parents[resource.urn] = resource.parent
        self._inputs[resource.urn] = resource.properties
        if resource.is_a(COMPONENTS):
            self._components[resource.urn] = resource.properties
        if resource.is_a(CONTROL_PLANE) and (scenario := declared.scenario(resource)):
            self._scenarios[resource.urn] = scenario

    def has_seen(self, urn: str) -> bool:
        return urn in self._parents

    def input_names(self, urn: str) -> frozenset[str] | None:
        inputs = self._inputs.get(urn)
        return frozenset(name for name, value in inputs.values.items() if value is not None) if inputs else None

    def complete(self, resource: Resource) -> Resource:
        """Add the recorded inputs to a resource whose properties are its outputs."""
        urn = resource.urn
        return replace(
            resource,
            component=self.component(urn),
            input_names=self.input_names(urn),
            recorded_inputs=self._inputs.get(urn),
        )

    def scenario(self, urn: str) -> Scenario:
        """Return the scenario (development, production or critical) of the control plane that a resource belongs to.

        A resource outside any control plane counts as production.
        """
        return self._scenarios.get(self._nearest(urn, self._scenarios), declared.DEFAULT_SCENARIO)

    def component(self, urn: str) -> Properties:
        """Return the inputs of the nearest kube-ha component above a resource, or empty properties if there is none."""
        return self._components.get(self._nearest(urn, self._components), Properties({}))

    def _nearest(self, urn: str, candidates: dict[str, Scenario] | dict[str, Properties]) -> str:
        while urn and urn not in candidates:
            urn = self._parents.get(urn, "")
        return urn
