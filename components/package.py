"""Exposes kube-ha's components as a Pulumi package for TypeScript, Go and YAML. `package/__main__.py` serves the
package.
"""

import json
from collections.abc import Sequence
from enum import StrEnum
from functools import cache
from typing import Any, Final, Literal, Required, get_args, get_origin, is_typeddict

import pulumi
from pulumi.provider.experimental.component import ComponentProvider

from kube_ha import __version__
from kube_ha.components import arguments
from kube_ha.components.aws import EksControlPlane, SelfManagedControlPlane
from kube_ha.components.azure import AksControlPlane
from kube_ha.components.control_plane import ControlPlane
from kube_ha.components.gcp import GkeControlPlane
from kube_ha.components.hosts import HostsControlPlane
from kube_ha.components.local import LocalControlPlane
from kube_ha.components.typed import TypedComponent

TYPED: Final[tuple[type[TypedComponent], ...]] = (
    SelfManagedControlPlane,
    EksControlPlane,
    AksControlPlane,
    GkeControlPlane,
    LocalControlPlane,
    HostsControlPlane,
)

ENUM_NAMES: Final = {
    ("PodSecuritySettings", "level"): "pod_security_level",
    ("AccessGrant", "role"): "access_role",
    ("HostSettings", "role"): "host_role",
    ("MaintenanceSettings", "days"): "day",
}
"""Names of the enum types that cannot have their argument's name. A name must be unique in the package."""


def provider() -> ComponentProvider:
    """Return the provider that serves the components and their schema."""
    result = ComponentProvider(components(), "kube-ha", version=__version__)
    schema = json.loads(str(result.schema))
    # Pulumi's Go generator declares a plain list of objects as `[]NameArgs`, but defines `NameArgs` only on request.
    schema["language"]["go"]["generateExtraInputTypes"] = True
    result.schema = json.dumps(schema)
    return result


def components() -> list[type[pulumi.ComponentResource]]:
    """Return the classes from which Pulumi infers the package's schema."""
    for group in filter(is_typeddict, vars(arguments).values()):
        hints = group.__annotations__
        hints.update(
            {name: with_enum(ENUM_NAMES.get((group.__name__, name), name), hint) for name, hint in hints.items()}
        )
    return [ControlPlane, *map(with_args_parameter, TYPED)]


def with_enum(name: str, hint: Any) -> Any:
    """Convert a `Literal` type hint to an enum class, because Pulumi's schema inference does not support `Literal`."""
    if get_origin(hint) is Required:
        return with_enum(name, get_args(hint)[0])
    if get_origin(hint) is Sequence:
        return get_origin(hint)[with_enum(name, get_args(hint)[0])]
    return enum(name.title().replace("_", ""), get_args(hint)) if get_origin(hint) is Literal else hint


@cache
def enum(name: str, values: tuple[str, ...]) -> Any:
    return StrEnum(name, {value.title(): value for value in values})


def with_args_parameter(component: type[TypedComponent]) -> type[TypedComponent]:
    """Return a subclass whose constructor takes one `args` parameter, as Pulumi's component host expects.

    The subclass is named after the component's Pulumi type.
    """

    def construct(self: TypedComponent, name: str, args: Any, opts: pulumi.ResourceOptions | None = None) -> None:
        self._construct(name, args, opts)

    construct.__annotations__["args"] = component._arguments
    members = {"__init__": construct, "__doc__": component.__doc__, "__module__": component.__module__}
    return type(component._resource_type.rpartition(":")[2], (component,), members)
