"""Convert a resource's properties, which use Terraform's names, to a Google Cloud API request."""

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import pairwise
from typing import Any, Final

from kube_ha.offline.plugins.mock_provider import UNKNOWN, Properties
from tests.emulation.providers.gcp.discovery import (
    Method,
    Place,
    check_body,
    check_parameters,
    document,
    method_definition,
)
from tests.emulation.providers.published import Problem

LIST_INDEXES: Final = re.compile(r"\.\d+(?=\.|$)")

Convert = Callable[[Any], Any]


@dataclass(frozen=True)
class To:
    """A property's path in the request, relative to its parent, and the conversion of its value.

    A property without a mapping keeps its name and position.
    """

    place: str
    """Dotted path with numbers for list indexes. An empty string means the parent's path."""
    convert: Convert | None = None
    """Function that converts the whole value. If it is None, nested properties are mapped one by one."""
    shared: bool = False
    """Whether the first element of the path is also a provider property."""


@dataclass(frozen=True, kw_only=True)
class RequestMapping:
    method: Method
    parameters: Mapping[str, str] = field(default_factory=dict)
    """Template for each URL parameter, such as `projects/{project}/locations/{location}`."""
    mapping: Mapping[str, To] = field(default_factory=dict)
    """Destination of each property, by dotted path without list indexes."""
    provider_only: frozenset[str] = frozenset()
    within: str = ""
    """Path of the resource in the request body. An empty string means the body itself."""

    def __str__(self) -> str:
        schema = method_definition(self.method).get("request", {}).get("$ref", "the URL")
        return f"{schema} of {self.method} (discovery document of {document(self.method.document)['revision']})"

    def problems(self, inputs: Properties, config: Mapping[str, str]) -> Iterator[Problem]:
        in_url = {name for template in self.parameters.values() for name in inputs if f"{{{name}}}" in template}
        body = Body()
        start = split_path(self.within)
        body_inputs = {
            name: value
            for name, value in inputs.items()
            if name not in self.provider_only and (name not in in_url or name in self.mapping)
        }
        self.fill(body, body_inputs, start, "")
        renamed = self.renamed_api_names
        for origin in body.properties:
            if (path := LIST_INDEXES.sub("", origin)) in renamed:
                yield Problem(
                    origin, f"this is the API's name for the property; use the provider's name {renamed[path]}"
                )
        for location, reason in check_body(self.method, body.value):
            yield Problem(body.origin(location), reason)
        for location, reason in check_parameters(self.method, self.url_parameters(inputs, config)):
            yield Problem(str(location[0]), reason)

    @property
    def renamed_api_names(self) -> dict[str, str]:
        """The provider property for each API name that the provider renames and therefore does not accept."""
        names = {}
        for path, destination in self.mapping.items():
            parent, _, name = path.rpartition(".")
            first = destination.place.partition(".")[0]
            if first not in ("", name) and not destination.shared:
                names[f"{parent}.{first}" if parent else first] = path
        return names

    def url_parameters(self, inputs: Properties, config: Mapping[str, str]) -> dict[str, str]:
        """Return the request's URL parameters. A parameter is unknown if any of its parts is unknown."""
        known = {**{name: str(value) for name, value in config.items()}, **{k: str(v) for k, v in inputs.items()}}
        filled = {name: template.format_map(TemplateValues(known)) for name, template in self.parameters.items()}
        return {name: UNKNOWN if UNKNOWN in value else value for name, value in filled.items()}

    def fill(self, body: Body, properties: Properties, at: Place, path: str) -> None:
        """Copy properties into the request body recursively, at their mapped paths."""
        for name, value in properties.items():
            origin_path = f"{path}.{name}" if path else name
            destination = self.mapping.get(LIST_INDEXES.sub("", origin_path))
            place = (*at, *split_path(destination.place)) if destination else (*at, name)
            convert = destination.convert if destination and value != UNKNOWN else None
            self.put(body, convert(value) if convert else value, place, origin_path, mapped=convert is None)

    def put(self, body: Body, value: Any, place: Place, origin_path: str, *, mapped: bool = True) -> None:
        if mapped and isinstance(value, dict):
            if place:
                body.put(place, {}, origin_path)
            self.fill(body, value, place, origin_path)
        elif mapped and isinstance(value, list) and any(isinstance(item, dict) for item in value):
            body.put(place, [], origin_path)
            for index, item in enumerate(value):
                self.put(body, item, (*place, index), f"{origin_path}.{index}")
        else:
            body.put(place, value, origin_path)


def split_path(place: str) -> Place:
    return tuple(int(step) if step.isdigit() else step for step in place.split(".")) if place else ()


class TemplateValues(dict[str, str]):
    """Template values in which a missing key is unknown."""

    def __missing__(self, key: str) -> str:
        return UNKNOWN


class Body:
    """A request body that records the source property of each value."""

    def __init__(self) -> None:
        self.value: dict[str, Any] = {}
        self.origins: dict[Place, str] = {}
        self.properties: list[str] = []
        """Paths of all source properties, as the Pulumi program names them."""

    def put(self, place: Place, value: Any, origin: str) -> None:
        """Set the value at a path and create missing parents. An empty object or list does not overwrite a value."""
        node: Any = self.value
        for step, following in pairwise(place):
            node = child_or_default(node, step, [] if isinstance(following, int) else {})
        if value in ({}, []):
            child_or_default(node, place[-1], value)
        elif isinstance(node, list):
            node.append(value)
        else:
            node[place[-1]] = value
        self.origins.setdefault(place, origin)
        self.properties.append(origin)

    def origin(self, place: Place) -> str:
        """Return the source property of a path, or that of the nearest parent followed by the rest of the path."""
        for length in range(len(place), 0, -1):
            if place[:length] in self.origins:
                return ".".join([self.origins[place[:length]], *map(str, place[length:])])
        return ".".join(map(str, place))


def child_or_default(node: Any, step: str | int, new: Any) -> Any:
    if isinstance(step, int):
        if step == len(node):
            node.append(new)
        return node[step]
    return node.setdefault(step, new)


def by_name(key: str, convert: Convert = lambda item: item) -> Convert:
    """Return a converter from a list to the map that the API expects, keyed by each item's `key` property."""

    def converted(items: Sequence[Properties]) -> dict[str, Any]:
        return {item[key]: convert({name: value for name, value in item.items() if name != key}) for item in items}

    return converted


def only_item(items: Sequence[Any]) -> Any:
    """Unwrap a block that is a one-item list in Terraform but a single object in the API."""
    (item,) = items
    return item
