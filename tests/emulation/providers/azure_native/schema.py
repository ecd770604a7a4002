"""The input and output types of pulumi-azure-native's resources, read from its installed Python SDK."""

import re
import sys
import threading
import types
import typing
from collections import abc
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from functools import cache
from importlib import import_module
from typing import Any, Final

import pulumi
from pulumi import _types

API_VERSION: Final = re.compile(r"Uses Azure REST API version (\S+?)\.\s")
SUB_RESOURCES: Final = "These are also available as standalone resources"
"""Text with which the provider's generator marks a list of sub-resources, such as a network's subnets."""

IMPORTING: Final = threading.Lock()
"""The SDK loads its modules lazily, which is not safe in the plugin's threads."""


@dataclass(frozen=True)
class Scalar:
    kinds: tuple[type, ...]
    """Python types of the accepted values."""


@dataclass(frozen=True)
class Array:
    item: Type


@dataclass(frozen=True)
class Map:
    value: Type


@dataclass(frozen=True)
class Object:
    variants: tuple[type, ...]
    """SDK classes. There are several if a discriminator selects the type."""

    @property
    def properties(self) -> Mapping[str, Type]:
        return {name: type_ for variant in self.variants for name, type_ in properties_of(variant).items()}


Type = Scalar | Array | Map | Object | None
"""A property's type. None accepts any JSON value."""


@dataclass(frozen=True, kw_only=True)
class Schema:
    inputs: Mapping[str, Type]
    outputs: Mapping[str, Type]
    api_version: str
    sub_resources: frozenset[str]
    """Input properties that list resources which a program can also declare separately."""


@cache
def schema(token: str) -> Schema:
    """Return the types of a resource, such as `azure-native:network:Subnet`."""
    _, module, name = token.split(":")
    with IMPORTING:
        resource = getattr(import_module(f"pulumi_azure_native.{module}"), name)
    source = sys.modules[resource.__module__]
    (arguments,) = (getattr(source, exported) for exported in source.__all__ if exported != name)
    (version,) = set(API_VERSION.findall(resource_docstring(resource)))
    outputs = {name: type_ for name, type_ in properties_of(resource).items() if name not in ("azureApiVersion", "urn")}
    return Schema(
        inputs=properties_of(arguments),
        outputs={**outputs, "id": Scalar((str,))},
        api_version=version,
        sub_resources=frozenset(
            name for _, name, getter in _types._py_properties(arguments) if SUB_RESOURCES in (getter.__doc__ or "")
        ),
    )


def resource_docstring(resource: Any) -> str:
    """Return the constructor's documentation, which only its overloads have."""
    return " ".join(overload.__doc__ or "" for overload in typing.get_overloads(resource.__init__))


@cache
def properties_of(sdk_class: type) -> Mapping[str, Type]:
    return {name: type_of(hint) for name, hint in _types._types_from_py_properties(sdk_class).items()}


def type_of(hint: Any) -> Type:
    options = list(alternatives(hint))
    for option in options:
        if typing.get_origin(option) is abc.Sequence:
            return Array(type_of(typing.get_args(option)[0]))
        if typing.get_origin(option) is abc.Mapping:
            return Map(type_of(typing.get_args(option)[1]))
    classes = [option for option in options if isinstance(option, type) and option is not Any]
    if variants := [option for option in classes if _types.is_input_type(option) or _types.is_output_type(option)]:
        return Object(tuple(dict.fromkeys(variants)))
    if not classes:
        return None
    return Scalar((int, float) if classes[0] in (int, float) else (bool,) if classes[0] is bool else (str,))


def alternatives(hint: Any) -> Iterator[Any]:
    """Yield the members of a union, without None and the wrappers that `pulumi.Input` adds."""
    origin = typing.get_origin(hint)
    if origin in (typing.Union, types.UnionType):
        for member in typing.get_args(hint):
            yield from alternatives(member)
    elif origin not in (abc.Awaitable, pulumi.Output) and hint is not type(None):
        yield hint
