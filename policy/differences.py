"""Compare real resources with Pulumi's state, using the events of a refresh preview."""

import json
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import chain
from typing import Any, Final

AKS_POOLS: Final = "agentPoolProfiles"

Step = Mapping[str, Any]
"""The refresh result for one resource: the `metadata` of a `resOutputsEvent`."""


def steps(events: Iterable[Mapping[str, Any]]) -> list[Step]:
    """Return the result of `pulumi refresh` for each resource that was changed or deleted outside Pulumi."""
    all_steps = [event["resOutputsEvent"]["metadata"] for event in events if "resOutputsEvent" in event]
    return [step for step in all_steps if step["op"] in ("update", "delete")]


@dataclass(frozen=True)
class Difference:
    """A change to a resource that was made outside Pulumi.

    `path` names the changed property. It is empty if the whole resource was deleted.
    """

    urn: str
    path: str
    was: Any
    now: Any

    def __str__(self) -> str:
        kind, name = self.urn.split("::")[2].split("$")[-1], self.urn.rsplit("::", 1)[-1]
        if not self.path:
            return f"{kind} {name}: was deleted"
        return f"{kind} {name}: {self.path} changed from {json.dumps(self.was)} to {json.dumps(self.now)}"


def differences(changed_steps: Sequence[Step], resources: Sequence[Mapping[str, Any]] = ()) -> list[Difference]:
    """Return the changes made outside Pulumi. `resources` is the stack's state."""
    ids = {resource["id"].lower() for resource in resources if resource.get("id")}
    trimmed = (
        {**step, **{side: own_part(step.get(side) or {}, ids) for side in ("old", "new")}} for step in changed_steps
    )
    return [difference for step in trimmed for difference in step_differences(step)]


def own_part(state: Mapping[str, Any], ids: Collection[str]) -> Mapping[str, Any]:
    """Return a resource's state without the AKS node pools that are resources of their own, with one of the `ids`.

    Azure lists these pools in their cluster too, from the moment of their creation.
    """

    def trim(properties: Mapping[str, Any]) -> Mapping[str, Any]:
        if not isinstance(pools := properties.get(AKS_POOLS), list):
            return properties
        own = [pool for pool in pools if f"{state.get('id')}/agentPools/{pool['name']}".lower() not in ids]
        return {**properties, AKS_POOLS: own}

    return {**state, **{name: trim(state.get(name) or {}) for name in ("inputs", "outputs")}}


def step_differences(step: Step) -> Iterator[Difference]:
    old, new = step.get("old") or {}, step.get("new") or {}
    if step["op"] == "delete":
        yield Difference(step["urn"], "", None, None)
        return
    inputs = old.get("inputs") or {}
    # Some providers return no inputs from a read. In that case, outputs with the same names show the change.
    outputs = {name: value for name, value in (old.get("outputs") or {}).items() if name in inputs}
    new_outputs = new.get("outputs") or {}
    # Prefer outputs, because a read may rewrite unchanged inputs, for example by sorting a set.
    others = {name: value for name, value in inputs.items() if name not in outputs or name not in new_outputs}
    changes = chain(
        compare(inputs, new.get("inputs") or {}, "", only=others),
        compare(outputs, new_outputs, "", only=outputs),
    )
    seen = set()
    for path, was, now in changes:
        if path not in seen and not is_normalization(path, was, now):
            seen.add(path)
            yield Difference(step["urn"], path, was, now)


def is_normalization(path: str, was: Any, now: Any) -> bool:
    """Return whether a difference is only a provider's bookkeeping, or an unset value that was read as empty."""
    return any(name.startswith("__") for name in path.split(".")) or all(
        value in (None, "", [], {}) for value in (was, now)
    )


def compare(old: Any, new: Any, path: str, only: Mapping[str, Any] | None = None) -> Iterator[tuple[str, Any, Any]]:
    """Compare two nested values, and yield (path, old value, new value) for each difference.

    If the parameter `only` is given, top-level keys that are not in it are ignored.
    """
    if isinstance(old, Mapping) and isinstance(new, Mapping):
        for name in sorted(name for name in {*old, *new} if only is None or name in only):
            yield from compare(old.get(name), new.get(name), f"{path}.{name}" if path else name)
    elif isinstance(old, list) and isinstance(new, list) and len(old) == len(new):
        for index, (old_item, new_item) in enumerate(zip(old, new, strict=True)):
            yield from compare(old_item, new_item, f"{path}[{index}]")
    elif old != new or isinstance(old, bool) is not isinstance(new, bool):
        yield path, old, new


def real_state(exported: Mapping[str, Any], changed_steps: Sequence[Step]) -> dict[str, Any]:
    """Return the output of `pulumi stack export` as it would be after a refresh."""
    deployment = exported["deployment"]
    deleted = {step["urn"] for step in changed_steps if step["op"] == "delete"}
    updated = {step["urn"]: refreshed_properties(step) for step in changed_steps}
    resources = [
        {**resource, **updated.get(resource["urn"], {})}
        for resource in deployment.get("resources", ())  # The key is missing if the stack was never deployed.
        if resource["urn"] not in deleted
    ]
    return {**exported, "deployment": {**deployment, "resources": resources}}


def refreshed_properties(step: Step) -> dict[str, Any]:
    state = step.get("new") or {}
    return {name: state[name] for name in ("inputs", "outputs") if name in state}
