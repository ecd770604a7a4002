"""Base class of the public components for one platform, such as `EksControlPlane`.

It translates between a component's keyword arguments and the settings of a stack file.
"""

import re
from collections.abc import Mapping
from difflib import get_close_matches
from typing import Any, ClassVar, Final

import pulumi
from pydantic.alias_generators import to_camel, to_snake

from kube_ha.components import control_plane
from kube_ha.components.base import OUTPUTS
from kube_ha.components.inputs import Resolver, wait
from kube_ha.platforms.platform_spec import Platform
from kube_ha.platforms.registry import PLATFORMS, Cloud, Management
from kube_ha.settings.stack import NAMESPACE, Settings
from kube_ha.settings.text.errors import group_at

SETTING: Final = re.compile(rf"\b{NAMESPACE}:([a-z][\w.\[\]]*\w)")
EXISTING: Final = "network.existing"
IRREGULAR: Final = dict.fromkeys(("cert_sans", "certSans", "certSANs"), "certSANs")
"""Maps argument names to the settings whose name is not plain camelCase."""


class TypedComponent(control_plane.Component):
    """Base class of public components such as `EksControlPlane`. Each subclass builds one kind of control plane in one
    cloud.
    """

    _resource_type: ClassVar[str]
    _platform: ClassVar[tuple[Cloud, Management]]
    _arguments: ClassVar[type]

    def _construct(self, name: str, args: Mapping[str, Any], opts: pulumi.ResourceOptions | None) -> None:
        cloud, management = self._platform
        platform = PLATFORMS[self._platform]
        title = f"{type(self).__name__} {name}"
        accepted = self._arguments.__annotations__
        for argument in args.keys() - accepted.keys():
            similar = get_close_matches(argument, accepted, n=1)
            hint = f"did you mean {similar[0]}?" if similar else f"accepted: {', '.join(accepted)}"
            raise TypeError(f"{title}: unknown argument {argument}; {hint}")
        settings = {"cloud": cloud, "controlPlane": management, **to_settings(args, platform)}
        try:
            attachments = self._create(self._resource_type, name, settings, opts)
        except pulumi.RunError as error:
            message = str(error).replace(f"stack {name}:", f"{title}:", 1).replace("stack name:", "name:")
            raise pulumi.RunError(with_argument_names(message, platform)) from None
        vars(self).update(attachments)
        self.register_outputs(
            {to_camel(output): getattr(self, output) for output in (*OUTPUTS, "cluster_identifier", *attachments)}
        )


def to_settings(args: Mapping[str, Any], platform: Platform) -> dict[str, Any]:
    provided = {name: value for name, value in args.items() if value is not None}
    settings = camel_case(
        {name: value for name, value in provided.items() if name not in platform.network_arguments}, ()
    )
    existing: dict[str, Any] = {}
    for name in provided.keys() & platform.network_arguments.keys():
        argument = platform.network_arguments[name]
        group, _, key = argument.key.rpartition(".")
        (existing.setdefault(group, {}) if group else existing)[key] = provided[name]
    network = settings.get("network", {})
    if existing and isinstance(network, pulumi.Output):
        network = Resolver({}, "", {}).value(network, ("network",)) or {}
    if existing and isinstance(network, Mapping):
        settings["network"] = {**network, "existing": existing}
    subnets = provided.get("private_subnet_ids")
    if isinstance(subnets, pulumi.Output):
        subnets = wait(subnets.future())
    if isinstance(subnets, Mapping) and subnets:
        settings.setdefault("zones", sorted(subnets))
    return dict(settings)


def camel_case(value: Any, path: tuple[str, ...]) -> Any:
    """Return `value` with the names of nested settings in camelCase. User-defined keys, such as tag keys, are
    unchanged.
    """
    if isinstance(value, pulumi.Output) and group_at(Settings, path):
        return value.apply(lambda known: camel_case(known, path), run_with_unknowns=True)
    if isinstance(value, list | tuple):
        return [camel_case(item, path) for item in value]
    if isinstance(value, Mapping) and group_at(Settings, path):
        renamed = {IRREGULAR.get(key, to_camel(key)): item for key, item in value.items()}
        return {key: camel_case(item, (*path, key)) for key, item in renamed.items()}
    return value


def with_argument_names(message: str, platform: Platform) -> str:
    """Rewrite an error message to use the component's argument names instead of the stack file's setting names.

    For example, `kube-ha:loadBalancer` becomes `load_balancer`.
    """
    names = {f"{EXISTING}.{argument.key}": name for name, argument in platform.network_arguments.items()}

    def argument(setting: re.Match[str]) -> str:
        for key, name in names.items():
            if f"{setting[1]}.".startswith(f"{key}."):
                return name + setting[1].removeprefix(key)
        group = [name for key, name in names.items() if key.startswith(f"{setting[1]}.")]
        return ", ".join(group) or snake_case(setting[1])

    return SETTING.sub(argument, message)


def snake_case(setting: str) -> str:
    """Return a dotted name in snake_case. User-defined keys, such as feature gates, are unchanged."""
    parts = setting.split(".")
    path = tuple(part.partition("[")[0] for part in parts)
    return ".".join(
        to_snake(part.replace("SAN", "San")) if group_at(Settings, path[:index]) else part
        for index, part in enumerate(parts)
    )
