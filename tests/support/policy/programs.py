"""Pulumi programs described as data. Rules can check them directly, or replay.py can run them under the engine."""

import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from copy import deepcopy
from dataclasses import dataclass, field, replace
from typing import Any

from kube_ha.policy.properties import UNKNOWN, Properties
from kube_ha.policy.resources import Resource, Stack
from kube_ha.policy.rule import ResourceRule, Rule, StackRule


@dataclass(frozen=True)
class Ref:
    """Reference to the ID of another resource. The ID is unknown in a preview and creates a dependency."""

    name: str


@dataclass(frozen=True)
class Declared:
    """Resource as a program declares it."""

    type: str
    name: str
    properties: Mapping[str, Any] = field(default_factory=dict)
    parent: str = ""
    """Key of the parent component."""
    protect: bool = False

    @property
    def key(self) -> str:
        """Return the resource's unique key. Resources of different types may share a name."""
        return f"{self.type.rsplit(':', 1)[-1]}/{self.name}"


Program = Mapping[str, Declared]


def program(*resources: Declared) -> Program:
    """Return the resources by key."""
    by_key = {resource.key: resource for resource in resources}
    assert len(by_key) == len(resources), "two resources share type and name"
    return by_key


def references(value: Any) -> Iterable[str]:
    if isinstance(value, Ref):
        yield value.name
    elif isinstance(value, Mapping):
        for item in value.values():
            yield from references(item)
    elif isinstance(value, Sequence) and not isinstance(value, str):
        for item in value:
            yield from references(item)


def resolved(value: Any, answer: Callable[[Ref], Any]) -> Any:
    """Return `value` with each Ref replaced by `answer(ref)`."""
    if isinstance(value, Ref):
        return answer(value)
    if isinstance(value, Mapping):
        return {key: resolved(item, answer) for key, item in value.items()}
    if isinstance(value, Sequence) and not isinstance(value, str):
        return [resolved(item, answer) for item in value]
    return value


def as_stack(declared: Program, *, preview: bool = True) -> Stack:
    """Return the program as the policy pack sees it."""
    urns: dict[str, str] = {}
    for key, resource in declared.items():
        parent_type = urns[resource.parent].split("::")[2] + "$" if resource.parent else ""
        urns[key] = f"urn:pulumi:stack::kube-ha::{parent_type}{resource.type}::{resource.name}"
    return Stack([as_resource(resource, urns, preview) for resource in declared.values()])


def as_resource(resource: Declared, urns: Mapping[str, str], preview: bool) -> Resource:
    properties = resolved(resource.properties, lambda ref: UNKNOWN if preview else f"{ref.name}-id")
    return Resource(
        type=resource.type,
        name=resource.name,
        urn=urns[resource.key],
        properties=Properties(properties if preview else {"id": f"{resource.key}-id", **properties}),
        protect=resource.protect,
        parent=urns.get(resource.parent, ""),
        dependencies={
            name: [urns[key] for key in references(value)]
            for name, value in resource.properties.items()
            if any(True for _ in references(value))
        },
    )


STEP = re.compile(r"([^.\[\]]+)|\[(\d+)\]")


class Absent:
    """Sentinel that makes `changed()` delete the property."""


def changed(declared: Program, key: str, path: str, value: Any) -> Program:
    """Return a copy of the program with one property changed. The path `protect` sets the resource option."""
    resource = declared[key]
    if path == "protect":
        return {**declared, key: replace(resource, protect=value)}
    properties = deepcopy(dict(resource.properties))
    steps: list[Any] = [name or int(index) for name, index in STEP.findall(path)]
    target: Any = properties
    for step in steps[:-1]:
        target = target[step]
    if value is Absent:
        del target[steps[-1]]
    else:
        target[steps[-1]] = value
    return {**declared, key: replace(resource, properties=properties)}


def without(declared: Program, key: str) -> Program:
    return {other: resource for other, resource in declared.items() if other != key}


def check(rule: Rule, resource: Resource, stack: Stack) -> Iterator[str]:
    """Return the violations of a resource rule or stack rule with its default settings."""
    if isinstance(rule, StackRule):
        return rule.check(resource, stack, rule.defaults)
    assert isinstance(rule, ResourceRule)
    return rule.check(resource, rule.defaults)
