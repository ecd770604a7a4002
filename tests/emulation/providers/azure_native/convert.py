"""Convert between a resource's inputs and outputs by the rules of pulumi-azure-native. Does no I/O.

The rules come from the provider's source: provider/pkg/convert, and `Read` and `Diff` in provider/pkg/provider.
"""

from collections.abc import Callable, Iterator, Mapping
from typing import Any, Final

from kube_ha.offline.plugins.mock_provider import UNKNOWN, Properties
from tests.emulation.providers.azure_native.schema import Array, Map, Object, Scalar, Schema, Type

SPELLINGS: Final[Mapping[str, Callable[[str], str]]] = {
    "resourceGroupName": str.lower,
    "location": lambda name: name.lower().replace(" ", ""),
}
"""Functions that normalize the inputs whose spelling does not count as a change."""


def preview_outputs(inputs: Properties, outputs: Mapping[str, Type]) -> dict[str, Any]:
    """Return the outputs of a preview. At every depth, an output is unknown unless an input of its type sets it."""
    return {name: preview_value(inputs.get(name), type_) for name, type_ in outputs.items()}


def preview_value(value: Any, type_: Type) -> Any:
    match type_, value:
        case Array(item), list():
            return [preview_value(element, item) for element in value]
        case Map(inner), dict():
            return {key: preview_value(element, inner) for key, element in value.items()}
        case Object(variants) as object_type, dict():
            # The provider does not select a variant. It returns such an input unchanged.
            return value if len(variants) > 1 else preview_outputs(value, object_type.properties)
        case Scalar(kinds), _ if type(value) in kinds:
            return value
        case None, _ if value is not None:
            return value
    return UNKNOWN


def project(values: Properties, types: Mapping[str, Type]) -> dict[str, Any]:
    """Return only the values that `types` declares, at every depth."""
    return {name: project_value(values[name], type_) for name, type_ in types.items() if values.get(name) is not None}


def project_value(value: Any, type_: Type) -> Any:
    match type_, value:
        case Array(item), list():
            return [project_value(element, item) for element in value]
        case Array(), dict():
            return list(value)  # Azure returns a set of identities as a mapping.
        case Map(inner), dict():
            return {key: project_value(element, inner) for key, element in value.items()}
        case Object() as object_type, dict():
            return project(value, object_type.properties)
    return value


def refreshed_inputs(inputs: Properties, old: Properties, new: Properties, schema: Schema) -> dict[str, Any]:
    """Return the inputs after a refresh: each difference between the `old` and `new` outputs is copied into them.

    Defaults that Azure filled in at creation therefore stay out of the inputs, until they change.
    """
    unset = schema.sub_resources - set(inputs)
    writable = {name: type_ for name, type_ in schema.inputs.items() if name not in unset}
    refreshed: dict[str, Any] = apply_changes(dict(inputs), project(old, writable), project(new, writable))
    return refreshed


def apply_changes(base: Any, old: Any, new: Any) -> Any:
    if all(isinstance(value, dict) for value in (base, old, new)):
        kept = {name: value for name, value in base.items() if name in new or name not in old}
        changed = [name for name in new if new[name] != old.get(name)]
        return kept | {name: apply_changes(base.get(name), old.get(name), new[name]) for name in changed}
    if all(isinstance(value, list) for value in (base, old, new)):
        # Lists are compared by position, and further items are copied whole.
        common = [apply_changes(*items) for items in zip(base, old, new, strict=False)]
        return common + new[len(common) :]
    return new


def changed_paths(old: Properties, new: Properties) -> list[tuple[str, ...]]:
    """Return the path of each changed input. A path ends at a list, a scalar or an unknown value."""
    return [
        path
        for name in sorted({*old, *new})
        if not name.startswith("__") and not is_respelled(name, old.get(name), new.get(name))
        for path in differences(old.get(name), new.get(name), (name,))
    ]


def is_respelled(name: str, old: Any, new: Any) -> bool:
    normalize = SPELLINGS.get(name)
    return bool(normalize and isinstance(old, str) and isinstance(new, str) and normalize(old) == normalize(new))


def differences(old: Any, new: Any, path: tuple[str, ...]) -> Iterator[tuple[str, ...]]:
    if isinstance(old, dict) and isinstance(new, dict):
        for name in sorted({*old, *new}):
            yield from differences(old.get(name), new.get(name), (*path, name))
    elif old != new:
        yield path
