"""Checks feature gates."""

from collections.abc import Mapping

from kube_ha.settings.component_tables import names
from kube_ha.settings.component_tables.scalars import text
from kube_ha.settings.component_tables.tables import GATE_COMPONENTS, load, minor


def components_with_gate(
    version: str, name: str, enabled: bool, others: Mapping[str, bool] | None = None
) -> frozenset[str]:
    """Return the Kubernetes components that accept a feature gate.

    Components exit if an enabled gate depends on a disabled gate. Pass all gates that the user sets as `others`. Gates
    that are missing there count with their defaults.

    Raises:
        ValueError: The gate is unknown, is locked to the other value, or breaks a dependency.
    """
    check_gate("Kubernetes", version, name, enabled)
    gates = load("Kubernetes", version)["gates"]
    state = {other: gate["default"] for other, gate in gates.items()} | {**(others or {}), name: enabled}
    if enabled:
        conflicts = [other for other in gates[name].get("needs", ()) if not state[other]]
        problem = "depends on gates that are disabled. Also set these gates to true"
    else:
        conflicts = [other for other, gate in gates.items() if state[other] and name in gate.get("needs", ())]
        problem = "is needed by gates that are enabled. Also set these gates to false"
    if conflicts:
        raise ValueError(f"the feature gate {name} {problem}: {', '.join(conflicts)}")
    return frozenset(GATE_COMPONENTS) - frozenset(gates[name].get("unknownTo", ()))


def check_gate(product: str, version: str, name: str, enabled: bool) -> None:
    names.require(product, version, "feature gate", name, lambda table: table["gates"])
    gate = load(product, version)["gates"][name]
    if gate.get("locked") and gate["default"] != enabled:
        raise ValueError(
            f"the feature gate {name} is locked to {text(gate['default'])} in {product} {minor(version)}. Remove it"
        )
