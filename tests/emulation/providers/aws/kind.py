"""A resource type of the mock AWS provider: how to create, find, update and delete it with the AWS API."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Any

from tests.emulation.providers.aws.connection import Aws

Properties = dict[str, Any]
"""Resource properties with camelCase names, as the Pulumi engine sends them."""


@dataclass(frozen=True)
class Created:
    id: str
    outputs: Properties = field(default_factory=dict)
    """Outputs in addition to the inputs."""


@dataclass(frozen=True, kw_only=True)
class Request:
    inputs: Properties
    tags: Mapping[str, str]
    """The resource's tags, merged with the provider's default tags."""


Create = Callable[[Aws, Request], Created]
Find = Callable[[Aws, str, Properties], Any]
"""Function that looks up a resource. It raises ClientError or returns a false value if the resource is gone."""
Update = Callable[[Aws, str, Properties, Request], Properties]
"""Function that receives the previous state, updates the resource and returns the changed outputs."""
Delete = Callable[[Aws, str, Properties], Any]


def no_op(aws: Aws, resource_id: str, state: Properties) -> Any:
    """Do nothing. This is the find and delete function of resources that are deleted with their parent."""
    return True


def by_id(service: str, operation: str, parameter: str, result_key: str = "") -> Find:
    """Return a function that calls `operation` with only the resource ID. A plural `parameter` gets the ID in a list.

    Args:
        result_key: The list in the response that is empty if the resource is gone.
    """

    def call(aws: Aws, resource_id: str, state: Properties) -> Any:
        response = aws(service, operation, **{parameter: [resource_id] if parameter.endswith("s") else resource_id})
        return response[result_key] if result_key else response

    return call


def update_by_create(create: Create) -> Update:
    """Return an update function that repeats the create request, for APIs that overwrite the resource."""

    def update(aws: Aws, resource_id: str, before: Properties, request: Request) -> Properties:
        create(aws, request)
        return {}

    return update


@dataclass(frozen=True, kw_only=True)
class Kind:
    inputs: frozenset[str]
    create: Create
    find: Find = no_op
    delete: Delete = no_op
    update: Update | None = None
    replaces: frozenset[str] = frozenset()
    """Properties whose change replaces the resource. If `update` is None, every property but the tags does."""
    name_property: str | None = None
    """Property that is auto-named if the program does not set it."""
    read: Callable[[Any], Properties] = lambda found: {}
    """Function that converts the result of `find` to the properties that can change without an update."""
    default_tags: bool = True
    """Whether the provider's default tags apply. An Auto Scaling group, for example, has its own tag list."""
    emulated: bool = True
    """Whether the emulator supports the type. If not, requests are only validated against the AWS service model."""

    @property
    def taggable(self) -> bool:
        return "tags" in self.inputs and self.default_tags


def name_set(text: str) -> frozenset[str]:
    return frozenset(text.split())


def to_pascal_case(value: Any) -> Any:
    """Convert property names to PascalCase recursively (`httpTokens` becomes `HttpTokens`) and drop None values."""
    if isinstance(value, dict):
        return {name[0].upper() + name[1:]: to_pascal_case(item) for name, item in value.items() if item is not None}
    if isinstance(value, list):
        return [to_pascal_case(item) for item in value]
    return value


def pick(inputs: Properties, text: str) -> Properties:
    """Return the inputs named in a space-separated list, with PascalCase names. Skip unset inputs."""
    converted: Properties = to_pascal_case({name: inputs[name] for name in text.split() if name in inputs})
    return converted


def tag_list(tags: Mapping[str, str]) -> list[dict[str, str]]:
    return [{"Key": key, "Value": value} for key, value in tags.items()]


def tag_specification(resource: str, tags: Mapping[str, str]) -> list[dict[str, Any]]:
    return [{"ResourceType": resource, "Tags": tag_list(tags)}] if tags else []
