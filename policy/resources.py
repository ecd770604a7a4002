"""The `Resource` and `Stack` types that policy rules check.

The types do not depend on Pulumi, so rules can also run on recorded data.
"""

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from fnmatch import fnmatchcase
from typing import Final

from kube_ha.policy.properties import Properties, UndecidedError

CONTROL_PLANE: Final = "kube-ha:*:ControlPlane"
"""Type pattern that matches kube-ha's control plane component on every cloud."""
WRAPPER: Final = "kube-ha:index:ControlPlane"
"""Type token of the public `ControlPlane` component. Policy rules skip it and check the cloud-specific control plane
component inside it.
"""

VERSIONED: Final = re.compile(r"^(azure-native:[a-z]+)/v\d+[a-z0-9]*:")


def plain_type(token: str) -> str:
    """Remove the API version from an Azure type token, so that rules apply to all versions."""
    return VERSIONED.sub(r"\1:", token)


def matches(token: str, patterns: Sequence[str]) -> bool:
    """Return whether a type token matches any pattern. `*` is a wildcard."""
    if token == WRAPPER:
        return False
    plain = plain_type(token)
    return any(fnmatchcase(plain, pattern) for pattern in patterns)


@dataclass(frozen=True, kw_only=True)
class Resource:
    type: str
    name: str
    urn: str
    properties: Properties
    protect: bool = False
    parent: str = ""
    """URN of the parent, or empty for a root resource."""
    component: Properties = field(default_factory=lambda: Properties({}))
    """Inputs of the kube-ha component that created the resource. They are known even in a preview."""
    dependencies: Mapping[str, Sequence[str]] = field(default_factory=dict)
    """Maps each property name to the URNs of the resources that the property depends on.

    It is empty for rules that check only one resource.
    """
    input_names: frozenset[str] | None = None
    """Names of the properties that the program sets, or None for a resource that the program only reads."""
    recorded_inputs: Properties | None = None

    @property
    def inputs(self) -> Properties:
        """The properties as the program sets them, also in a stack rule."""
        return self.recorded_inputs or self.properties

    def is_computed(self, name: str) -> bool:
        """Return whether the program leaves a top-level property to the cloud.

        A stack rule sees outputs. Such an output is unknown in the preview of a new resource. Later it keeps its value
        from the last refresh, even if another resource changes the setting.
        """
        return self.input_names is not None and name not in self.input_names

    def is_a(self, *patterns: str) -> bool:
        return matches(self.type, patterns)

    @property
    def in_control_plane(self) -> bool:
        return self.within(CONTROL_PLANE)

    def within(self, component: str) -> bool:
        """Return whether any ancestor has this component type. The URN lists the types of all ancestors."""
        chain = self.urn.split("::")[2:3]
        return any(matches(ancestor, [component]) for types in chain for ancestor in types.split("$"))

    @property
    def label(self) -> str:
        """The resource's names, tags and labels as one lower-case string. Rules search it for words such as `etcd`."""
        words = [self.name]
        for path in ("name", "bucket", "tags", "labels"):
            try:
                value = self.properties.any(path)
            except UndecidedError:
                continue
            words.extend(map(str, [*value, *value.values()] if isinstance(value, Mapping) else [value]))
        return " ".join(words).lower()


@dataclass(frozen=True)
class Stack:
    resources: Sequence[Resource]

    def of_type(self, *patterns: str) -> Iterator[Resource]:
        return (resource for resource in self.resources if resource.is_a(*patterns))

    def inside(self, component: Resource, *patterns: str) -> Iterator[Resource]:
        """Yield the descendants of `component` whose type matches one of `patterns`."""
        parents = {resource.urn: resource.parent for resource in self.resources}
        for resource in self.of_type(*patterns):
            ancestor = resource.parent
            while ancestor and ancestor != component.urn:
                ancestor = parents.get(ancestor, "")
            if ancestor:
                yield resource

    def sources(self, resource: Resource, path: str, *patterns: str) -> Iterator[Resource]:
        """Return the resources that one property of `resource` depends on. This works even while the value is unknown.

        Args:
            path: Name of the property.
            patterns: Patterns of the resource types to return.
        """
        urns = {
            urn
            for name, source_urns in resource.dependencies.items()
            if name == path.split(".", maxsplit=1)[0]
            for urn in source_urns
        }
        return (source for source in self.of_type(*patterns) if source.urn in urns)

    def referring_to(self, subject: Resource, path: str, *patterns: str) -> Iterator[Resource]:
        """Yield the resources that refer to the resource `subject`, by Pulumi dependency, name or ID.

        Args:
            path: Name of the property that holds the reference.
            patterns: Patterns of the resource types to search.
        """
        for resource in self.of_type(*patterns):
            if subject.urn in resource.dependencies.get(path, ()):
                yield resource
            elif not resource.dependencies.get(path):
                reference = resource.inputs.text(path)
                names = [subject.properties.values.get(key) for key in ("id", "name", "bucket")]
                if reference and reference in (*names, subject.inputs.known("resourceName")):
                    yield resource
