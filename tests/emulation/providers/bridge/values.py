"""Convert between a resource's inputs and its state, as Terraform providers and pulumi-terraform-bridge do."""

import json
from collections.abc import Callable, Iterator, Mapping
from functools import partial
from pathlib import Path
from typing import Any, Final

from kube_ha.offline.plugins.mock_provider import UNKNOWN, Properties
from tests.emulation.providers.bridge.facts import Property, Schema

SIGNATURE: Final = "4dabf18193072939515e22adb298388d"
"""Key that marks a special value in Pulumi's protocol (sdk/go/common/resource/sig)."""
ASSET: Final = "c44067f5952c0a294b673a41bacd8c17"
SECRET: Final = "1b47061264138c4ac30d75fd1eb44270"  # noqa: S105 - a type signature
DEFAULTS: Final = "__defaults"
"""Input that lists the names of the inputs that the provider filled in."""

EMPTY: Final[Mapping[str, Any]] = {"string": "", "number": 0, "boolean": False, "map": {}, "list": [], "set": []}
UNLISTED: Final = Property(type="object")


def each_block(value: Any, spec: Property, convert: Callable[[Properties], Any]) -> Any:
    """Apply `convert` to a nested object, or to each object of a list. Return other values unchanged."""
    if spec.members and isinstance(value, list):
        return [each_block(item, spec, convert) for item in value]
    return convert(value) if spec.members and isinstance(value, dict) else value


def map_blocks(values: Properties, schema: Schema, convert: Callable[[Properties, Schema], Any]) -> dict[str, Any]:
    def converted(value: Any, spec: Property) -> Any:
        return each_block(value, spec, lambda block: convert(block, spec.members))

    return {name: converted(value, schema.get(name, UNLISTED)) for name, value in values.items()}


def with_defaults(inputs: Properties, schema: Schema) -> dict[str, Any]:
    """Return the inputs as `Check` does. It adds only the defaults of Terraform's older plugin SDK."""
    defaults = {
        name: spec.default
        for name, spec in schema.items()
        if name not in inputs and not spec.nullable and spec.default not in (None, "", [], {})
    }
    return {**map_blocks(inputs, schema, with_defaults), **defaults, DEFAULTS: sorted(defaults)}


def without_defaults(inputs: Properties, schema: Schema) -> dict[str, Any]:
    """Return the inputs that the program set, and the generated name."""
    filled = {DEFAULTS, *(name for name in inputs.get(DEFAULTS, ()) if inputs.get(name) == schema[name].default)}
    own = {name: value for name, value in inputs.items() if name not in filled and value is not None}
    return map_blocks(own, schema, without_defaults)


def planned(values: Properties, schema: Schema) -> dict[str, Any]:
    """Return the planned state: every property, normalized. Computed properties without a value are unknown."""
    state = map_blocks({name: value for name, value in values.items() if name != DEFAULTS}, schema, planned)
    for name, spec in schema.items():
        if state.get(name) is None and not (spec.computed and name in state):
            state[name] = UNKNOWN if spec.computed else spec.default
        elif spec.json and isinstance(state[name], str) and state[name] not in ("", UNKNOWN):
            state[name] = normalized_json(state[name])
        elif spec.type == "set" and isinstance(state[name], list):
            state[name] = sorted(state[name], key=partial(sort_key, schema=spec.members))
    return state


def planned_creation(inputs: Properties, schema: Schema) -> dict[str, Any]:
    """Return the planned state of a new resource. An empty list leaves a computed property to the cloud."""
    unset = {name for name, spec in schema.items() if spec.computed and inputs.get(name) == []}
    return planned({name: value for name, value in inputs.items() if name not in unset}, schema)


def stored(values: Properties, schema: Schema, *, refreshed: bool = False) -> dict[str, Any]:
    """Return the state of an existing resource, which has no unknowns.

    An unset list or map stays null until the first refresh. A computed value that the mock provider does not know is
    null, so that code which needs the value fails.
    """
    state = map_blocks(planned(values, schema), schema, lambda *block: stored(*block, refreshed=refreshed))
    for name, spec in schema.items():
        is_collection = spec.type in ("map", "list", "set")
        if state[name] == UNKNOWN:
            state[name] = EMPTY[spec.type] if is_collection else None
        elif state[name] is None and not (spec.nullable or spec.computed) and (refreshed or not is_collection):
            state[name] = EMPTY.get(spec.type)
    return state


def with_computed(values: Properties, schema: Schema, state: Properties) -> dict[str, Any]:
    """Return `values` with each unset computed property taken from `state`. Removing such an input changes nothing."""
    merged = dict(values)
    for name, spec in schema.items():
        if values.get(name) is None:
            if spec.computed:
                merged[name] = state.get(name)
        elif spec.members and isinstance(values[name], dict) and isinstance(state.get(name), dict):
            merged[name] = with_computed(values[name], spec.members, state[name])
        elif spec.members and isinstance(values[name], list) and isinstance(state.get(name), list):
            merged[name] = [
                with_computed(item, spec.members, old) if old and isinstance(item, dict) else item
                for item, old in pairs(values[name], state[name], spec)
            ]
    return merged


def changed(state: Properties, inputs: Properties, schema: Schema) -> list[str]:
    """Return the top-level properties in which the inputs differ from the state. The old inputs do not count."""
    plans = (planned(with_computed(values, schema, state), schema) for values in (state, inputs))
    old, new = (comparable(plan, schema) for plan in plans)
    names = {*schema, *(name for name in inputs if not name.startswith("__"))}
    return sorted(name for name in names if old.get(name) != new.get(name))


def extracted(inputs: Any, state: Any, spec: Property) -> Any:
    """Return the inputs after a refresh: the old inputs' keys and items, with the values from the state."""
    if isinstance(inputs, list) and isinstance(state, list):
        return [extracted(item, new, spec) for item, new in pairs(inputs, state, spec) if new is not None]
    if isinstance(inputs, dict) and isinstance(state, dict) and SIGNATURE not in inputs:
        return {
            name: value if name == DEFAULTS else extracted(value, state[name], spec.members.get(name, UNLISTED))
            for name, value in inputs.items()
            if name in state or name == DEFAULTS
        }
    return inputs if spec.json else state


def pairs(items: list[Any], others: list[Any], spec: Property) -> Iterator[tuple[Any, Any]]:
    """Pair each item with its counterpart, or None. Objects in a set match by content, other items by position."""
    if spec.type != "set" or not all(isinstance(item, dict) for item in (*items, *others)):
        yield from zip(items, [*others, *[None] * len(items)], strict=False)
        return
    old, new = ([comparable(item, spec.members) for item in group] for group in (items, others))
    candidates = sorted(
        (-sum(value == other.get(name) for name, value in item.items()), index, other_index)
        for index, item in enumerate(old)
        for other_index, other in enumerate(new)
    )
    matches: dict[int, int] = {}
    for _, index, other_index in candidates:
        if index not in matches and other_index not in matches.values():
            matches[index] = other_index
    yield from ((item, others[matches[index]] if index in matches else None) for index, item in enumerate(items))


def comparable(values: Properties, schema: Schema) -> dict[str, Any]:
    """Return an object without its null and empty properties, and with each asset reduced to its hash."""
    return {
        name: value.get("hash", value) if isinstance(value, dict) and value.get(SIGNATURE) == ASSET else value
        for name, value in map_blocks(values, schema, comparable).items()
        if values[name]
    }


def sort_key(item: Any, schema: Schema) -> str:
    return json.dumps(comparable(item, schema), sort_keys=True) if isinstance(item, dict) else str(item)


def normalized_json(text: str) -> str:
    """Return a JSON document as Go writes it."""
    compact = json.dumps(json.loads(text), sort_keys=True, separators=(",", ":"), ensure_ascii=False)
    return compact.translate({ord(character): f"\\u{ord(character):04x}" for character in "<>&"})


def with_secrets(state: Properties, schema: Schema) -> dict[str, Any]:
    """Mark the sensitive values. A program sees the whole top-level output as a secret if any part of it is one."""
    return {
        name: {SIGNATURE: SECRET, "value": value} if value is not None and schema.get(name, UNLISTED).secret else value
        for name, value in map_blocks(state, schema, with_secrets).items()
    }


def asset_paths(value: Any) -> Iterator[Path]:
    if isinstance(value, dict) and value.get(SIGNATURE) == ASSET:
        if value.get("path"):
            yield Path(value["path"]).absolute()
    elif isinstance(value, dict | list):
        for item in value.values() if isinstance(value, dict) else value:
            yield from asset_paths(item)
