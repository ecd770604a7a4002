"""Read Azure SDK models: property names, required and read-only properties, and allowed values."""

import datetime
import sys
import types
import typing
from enum import Enum
from functools import cache
from importlib import import_module
from typing import Any, Final

from tests.emulation.providers.azure_native import shapes
from tests.emulation.providers.azure_native.naming import spellings

PROPERTIES_KEY: Final = "properties"
"""Key that holds a resource's own properties in the Azure API. pulumi-azure-native usually flattens it."""


@cache
def properties(model: Any) -> shapes.Properties:
    """Return a model's properties, including inherited properties."""
    return swagger_properties(model) if hasattr(model, "_attribute_map") else typespec_properties(model)


def typespec_properties(model: Any) -> shapes.Properties:
    """Read a model that was generated from TypeSpec, where annotations give the field types."""
    hints = typing.get_type_hints(model, localns={"_models": models_package(model)})
    result = {}
    for parent in reversed(model.__mro__):
        for attribute, field in vars(parent).items():
            if type(field).__name__ == "_RestField":
                hint = hints[attribute]
                result[attribute] = shapes.Property(
                    names=spellings(field._rest_name_input or attribute, attribute),
                    shape=shape(hint),
                    required=type(None) not in typing.get_args(hint),
                    read_only=field._visibility == ["read"],
                    write_only=bool(field._visibility) and "read" not in field._visibility,
                    is_discriminator=field._is_discriminator,
                )
    return result


def swagger_properties(model: Any) -> shapes.Properties:
    """Read a model that was generated from Swagger, where enums appear only in the constructor's annotations."""
    package = models_package(model)
    hints = typing.get_type_hints(model.__init__, localns={"_models": package})
    discriminators = {name for parent in model.__mro__ for name in getattr(parent, "_subtype_map", {})}
    result = {}
    for attribute, mapped in model._attribute_map.items():
        rules = model._validation.get(attribute, {})
        rest_name = mapped["key"].replace("\\.", "\0").split(".")[-1].replace("\0", ".")
        if not rest_name:
            continue  # This is the catch-all for additional properties.
        result[attribute] = shapes.Property(
            names=spellings(rest_name, attribute),
            shape=with_constraints(shape_of_name(mapped["type"], package), enum_values(hints.get(attribute)), rules),
            required=rules.get("required", False) or rules.get("constant", False),
            read_only=rules.get("readonly", False),
            is_discriminator=attribute in discriminators,
        )
    return result


def subtype(model: Any, value: str) -> Any:
    """Return the subtype for a discriminator value: None if the value is unknown, or `model` if it has no subtypes."""
    if hasattr(model, "_attribute_map"):
        kinds = {name: kind for names in getattr(model, "_subtype_map", {}).values() for name, kind in names.items()}
        if not kinds:
            return model
        return getattr(models_package(model), kinds[value]) if value in kinds else None
    kinds = getattr(model, "__mapping__", {})
    return kinds.get(value) if kinds else model


def subtypes(model: Any) -> tuple[str, ...]:
    if hasattr(model, "_attribute_map"):
        return tuple(name for names in getattr(model, "_subtype_map", {}).values() for name in names)
    return tuple(getattr(model, "__mapping__", {}))


def models_package(model: Any) -> Any:
    return import_module(sys.modules[model.__module__].__package__ or "")


def shape(hint: Any) -> shapes.Shape:
    arguments = [argument for argument in typing.get_args(hint) if argument is not type(None)]
    origin = typing.get_origin(hint)
    if origin in (typing.Union, types.UnionType):
        choices = enum_values(hint)
        return shapes.Text(accepted=choices) if choices else shape(arguments[0])
    if origin is list:
        return shapes.Sequence(shape(arguments[0]))
    if origin is dict:
        return shapes.Dictionary(shape(arguments[1]))
    if isinstance(hint, type) and issubclass(hint, Enum):
        return shapes.Text(accepted=tuple(str(member.value) for member in hint))
    return simple_shape(hint)


def simple_shape(hint: Any) -> shapes.Shape:
    if typing.get_origin(hint) is typing.Literal:
        return shapes.Text(accepted=tuple(str(value) for value in typing.get_args(hint)))
    if hint is bool:
        return shapes.Boolean()
    if hint in (int, float):
        return shapes.Number(is_integer=hint is int)
    if hint in (str, bytes, datetime.datetime, datetime.date, datetime.time, datetime.timedelta):
        return shapes.Text()
    return shapes.Object(hint) if hasattr(hint, "_attr_to_rest_field") or is_model(hint) else shapes.Anything()


def is_model(hint: Any) -> bool:
    return isinstance(hint, type) and ".models" in hint.__module__ and hint.__module__.startswith("azure.mgmt.")


def enum_values(hint: Any) -> tuple[str, ...]:
    for argument in typing.get_args(hint):
        if isinstance(argument, type) and issubclass(argument, Enum):
            return tuple(str(member.value) for member in argument)
    return ()


def shape_of_name(name: str, package: Any) -> shapes.Shape:
    """Convert a Swagger model's type string, such as `[str]` or `{Model}`, to a shape."""
    if name.startswith("["):
        return shapes.Sequence(shape_of_name(name[1:-1], package))
    if name.startswith("{"):
        return shapes.Dictionary(shape_of_name(name[1:-1], package))
    if name == "bool":
        return shapes.Boolean()
    if name in ("int", "long", "float"):
        return shapes.Number(is_integer=name != "float")
    if name == "object":
        return shapes.Anything()
    model = getattr(package, name, None)
    return shapes.Object(model) if is_model(model) else shapes.Text()


def with_constraints(base: shapes.Shape, choices: tuple[str, ...], rules: dict[str, Any]) -> shapes.Shape:
    match base:
        case shapes.Text():
            return shapes.Text(
                accepted=choices,
                pattern=rules.get("pattern"),
                min_length=rules.get("min_length"),
                max_length=rules.get("max_length"),
            )
        case shapes.Number(is_integer=whole):
            return shapes.Number(is_integer=whole, minimum=rules.get("minimum"), maximum=rules.get("maximum"))
    return base
