"""Validate a resource's properties against an Azure SDK model. The functions have no side effects."""

import re
from collections.abc import Iterator, Mapping
from typing import Any, Final

from kube_ha.offline.plugins.mock_provider import UNKNOWN
from tests.emulation.providers.azure_native import models, shapes
from tests.emulation.providers.published import Problem

LISTED_IDENTITIES: Final = "userAssignedIdentities"
"""Property that is a mapping with empty values in Azure, but a list in pulumi-azure-native."""

TYPE_NAMES: Final[Mapping[type, str]] = {
    shapes.Object: "an object",
    shapes.Sequence: "a list",
    shapes.Dictionary: "a mapping",
    shapes.Number: "a number",
    shapes.Boolean: "true or false",
}


def check(inputs: Mapping[str, Any], model: Any, path: str = "") -> Iterator[Problem]:
    subtype, known = resolve_subtype(inputs, model)
    if subtype is None:
        kinds = ", ".join(models.subtypes(model))
        yield Problem(path, f"unknown subtype; accepted: {kinds}")
        return
    by_name = {name: definition for definition in known.values() for name in definition.names}
    for name, value in inputs.items():
        property_path = f"{path}.{name}" if path else name
        definition = by_name.get(name)
        if definition is None:
            yield Problem(property_path, f"no such property; accepted: {', '.join(sorted(by_name))}")
        elif value == UNKNOWN or value is None:
            continue
        elif definition.read_only:
            yield Problem(property_path, "read-only: Azure sets it")
        elif name == LISTED_IDENTITIES and isinstance(value, list):
            yield from check_value(value, shapes.Sequence(shapes.Text()), property_path)
        else:
            yield from check_value(value, definition.shape, property_path)
    for definition in known.values():
        if definition.required and not definition.read_only and not definition.names & set(inputs):
            yield Problem(path, f"{' or '.join(sorted(definition.names))} is required")


def resolve_subtype(inputs: Mapping[str, Any], model: Any) -> tuple[Any, shapes.Properties]:
    """Return the model subtype that the inputs select, and its properties. The model is None for an unknown subtype."""
    known = models.properties(model)
    for definition in known.values():
        discriminator = next((inputs[name] for name in definition.names if name in inputs), None)
        if definition.is_discriminator and isinstance(discriminator, str):
            model = models.subtype(model, discriminator)
            if model is None:
                return None, {}
            known = models.properties(model)
            break
    return model, known if models.PROPERTIES_KEY in inputs else flatten(known)


def flatten(known: shapes.Properties) -> shapes.Properties:
    """Move the members of Azure's nested `properties` object to the top level."""
    for attribute, definition in known.items():
        if models.PROPERTIES_KEY in definition.names and isinstance(definition.shape, shapes.Object):
            outer = {name: other for name, other in known.items() if name != attribute}
            # If two properties share a name, such as a node pool's `type`, the writable property wins.
            read_only = {name: other for name, other in outer.items() if other.read_only}
            return {
                **read_only,
                **models.properties(definition.shape.model),
                **{n: o for n, o in outer.items() if n not in read_only},
            }
    return known


def check_value(value: Any, shape: shapes.Shape, path: str) -> Iterator[Problem]:
    if value == UNKNOWN:
        return
    match shape, value:
        case shapes.Object(model), dict():
            yield from check(value, model, path)
        case shapes.Sequence(item), list():
            for index, element in enumerate(value):
                yield from check_value(element, item, f"{path}[{index}]")
        case shapes.Dictionary(inner), dict():
            for key, element in value.items():
                yield from check_value(element, inner, f"{path}.{key}")
        case shapes.Text(), str():
            yield from check_string(value, shape, path)
        case shapes.Number(), int() | float() if not isinstance(value, bool):
            yield from check_number(value, shape, path)
        case (shapes.Boolean(), bool()) | (shapes.Anything(), _):
            return
        case _:
            yield Problem(path, f"got {value!r}; expected {TYPE_NAMES.get(type(shape), 'a string')}")


def check_string(value: str, shape: shapes.Text, path: str) -> Iterator[Problem]:
    if shape.accepted and value not in shape.accepted:
        yield Problem(path, f"got {value!r}; accepted: {', '.join(shape.accepted)}")
    if shape.pattern and not re.search(shape.pattern, value):
        yield Problem(path, f"got {value!r}; it does not match {shape.pattern}")
    if shape.min_length is not None and len(value) < shape.min_length:
        yield Problem(path, f"got {value!r}; expected at least {shape.min_length} characters")
    if shape.max_length is not None and len(value) > shape.max_length:
        yield Problem(path, f"got {value!r}; expected at most {shape.max_length} characters")


def check_number(value: float, shape: shapes.Number, path: str) -> Iterator[Problem]:
    if shape.is_integer and not float(value).is_integer():
        yield Problem(path, f"got {value}; expected an integer")
    if shape.minimum is not None and value < shape.minimum:
        yield Problem(path, f"got {value}; expected at least {shape.minimum}")
    if shape.maximum is not None and value > shape.maximum:
        yield Problem(path, f"got {value}; expected at most {shape.maximum}")
