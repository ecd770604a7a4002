"""Resolve the `pulumi.Input` values in a component's settings to plain values.

A component validates its settings and looks up an existing network before it registers any resource. It must therefore
wait for the values of its inputs.

In a preview, some values are unknown. Each one is replaced by a valid dummy value (a placeholder), so that validation
passes. In the inputs of resources, placeholders are turned back into unknown values.
"""

import copy
import inspect
from collections.abc import Awaitable, Mapping, Sequence
from dataclasses import dataclass, field
from enum import Enum, auto
from ipaddress import IPv4Network
from typing import TYPE_CHECKING, Any, Final

import pulumi

from kube_ha.components.unknown_settings import (
    CLIENT_RANGE,
    PLACEHOLDERS,
    PRIVATE_CLIENT_RANGE,
    PYTHON_PLACEHOLDERS,
    reason_to_be_known,
)
from kube_ha.platforms.platform_spec import UNKNOWN
from kube_ha.pulumi_sdk import sync_await
from kube_ha.settings import identities
from kube_ha.settings.stack import NAMESPACE, SettingsError
from kube_ha.settings.state.secret_settings import SECRET, pattern
from kube_ha.settings.text.dotted import dotted

Path = tuple[str | int, ...]

if TYPE_CHECKING:
    type OrOutput[T] = T | pulumi.Output[Any]
    type OrList[T] = T | Sequence[pulumi.Input[str]]
else:

    class OrOutput:
        """Widens a type for Python's type checkers only, because Pulumi derives other languages' SDKs at run time."""

        def __class_getitem__(cls, item: Any) -> Any:
            return item

    OrList = OrOutput

ASSUMED_RANGE: Final = IPv4Network("10.255.0.0/16")
"""Dummy address range for a user-supplied network. A preview uses this range if the network does not exist yet."""

NETWORK: Final = ("network", "existing")
MAPS: Final = ("tags", "extraArgs", "configuration")
"""The settings that have dummy values for their items, and are not lists."""
SUBNETS: Final = ((*NETWORK, "privateSubnets"), (*NETWORK, "publicSubnets"))
IMMUTABLE: Final = (
    NETWORK,
    ("loadBalancer", "endpoint"),
    ("loadBalancer", "virtualAddress"),
    ("encryptionKey",),
    ("logWorkspace",),
    *(("identities", name) for name in identities.IMMUTABLE),
)
"""Paths of the immutable settings that accept a Pulumi Output.

If the Output is unknown, a preview uses the setting's previous value. `pulumi up` later checks that the real value has
not changed.
"""


class NetworkSource(Enum):
    """How the IDs of an existing network were passed: as plain strings, as known Outputs or as unknown Outputs."""

    LITERAL = auto()
    PROGRAM = auto()
    """The network's IDs were passed as Pulumi Outputs with known values. The current update may still be changing that
    network.
    """
    UNKNOWN = auto()
    """The network's IDs were passed as Pulumi Outputs whose values are unknown in this preview."""


def wait[T](awaitable: Awaitable[T]) -> T:
    """Block until `awaitable` has a result, and return the result. Pulumi continues to create other resources
    meanwhile.
    """
    result: T = sync_await(awaitable)
    return result


def unknown() -> pulumi.Output[Any]:
    return pulumi.Output.from_input(pulumi.UNKNOWN)


@dataclass
class Resolved:
    """A component's settings as plain values, without Pulumi Outputs. Dummy values stand for unknown Outputs."""

    settings: dict[str, Any] = field(default_factory=dict)
    dependencies: set[pulumi.Resource] = field(default_factory=set)
    placeholders: set[str] = field(default_factory=set)
    network: NetworkSource = NetworkSource.LITERAL

    def hide(self, value: Any) -> Any:
        """Return a copy of `value` with unknown Pulumi Outputs in place of dummy values.

        A preview uses dummy values so that unknown settings pass validation. A string that contains a dummy value is
        replaced as a whole.
        """
        if not self.placeholders:
            return value
        if isinstance(value, str) and any(placeholder in value for placeholder in (UNKNOWN, *self.placeholders)):
            value = unknown()
        elif isinstance(value, pulumi.Output):
            value = value.apply(self.hide)
        elif isinstance(value, dict):
            value = {key: self.hide(item) for key, item in value.items()}
        elif isinstance(value, list | tuple):
            value = [self.hide(item) for item in value]
        elif hasattr(type(value), "_pulumi_input_type"):
            value = copy.copy(value)
            vars(value).update(self.hide(vars(value)))
        return value

    def hide_placeholders(self, args: pulumi.ResourceTransformationArgs) -> pulumi.ResourceTransformationResult:
        return pulumi.ResourceTransformationResult(self.hide(dict(args.props)), args.opts)


class Resolver:
    """Replaces the Outputs in one component's settings with plain values.

    Args:
        placeholders: Cloud-specific dummy values for Outputs that are unknown in a preview. They override
            `PLACEHOLDERS`.
        previous: The settings of the component's last update.
    """

    def __init__(self, placeholders: Mapping[str, str], region: str, previous: Mapping[str, Any]) -> None:
        self.placeholders = {**PLACEHOLDERS, **PYTHON_PLACEHOLDERS, **placeholders}
        self.region, self.previous = region, previous
        self.result, self.is_public = Resolved(), False
        self.assumed: list[Path] = []
        """Unknown settings for which the preview uses the previous value or the default."""

    def resolve(self, settings: Mapping[str, Any]) -> Resolved:
        """Return the settings with each Pulumi Output replaced by its value. Wait for the values if necessary.

        Raises:
            SettingsError: An Output is a secret, or a preview needs its value and does not know it.
        """
        self.is_public = bool(value_at(settings, ("loadBalancer", "public")))
        self.result.settings = self.value(settings, ())
        return self.result

    def value(self, raw: Any, path: Path) -> Any:
        if isinstance(raw, pulumi.Output) or inspect.isawaitable(raw):
            return self.output(pulumi.Output.from_input(raw), path)
        if isinstance(raw, type(pulumi.UNKNOWN)):
            return self.assume(path)
        if isinstance(raw, Mapping):
            resolved = {key: self.value(item, (*path, key)) for key, item in raw.items()}
            return {key: item for key, item in resolved.items() if item is not None}
        if isinstance(raw, list | tuple):
            items = [self.value(item, (*path, index)) for index, item in enumerate(raw)]
            is_incomplete = any((*path, index) in self.assumed for index in range(len(raw)))
            return value_at(self.previous, path) if is_incomplete else items
        # SDKs for other languages send the integer 3 as 3.0.
        return int(raw) if isinstance(raw, float) and raw.is_integer() else raw

    def output(self, output: pulumi.Output[Any], path: Path) -> Any:
        if pattern(path) not in SECRET and wait(output.is_secret()):
            raise setting_error(
                path,
                "got a secret value, but kube-ha stores this setting unencrypted. To allow unencrypted"
                " storage, wrap the value in `pulumi.Output.unsecret()`",
            )
        self.result.dependencies |= wait(output.resources())
        if path[:2] == NETWORK and self.result.network is NetworkSource.LITERAL:
            self.result.network = NetworkSource.PROGRAM
        value = wait(output.future(with_unknowns=True))
        is_partly_known = isinstance(value, Mapping | list) and bool(value) and path not in SUBNETS
        return self.value(value, path) if wait(output.is_known()) or is_partly_known else self.assume(path)

    def assume(self, path: Path) -> Any:
        """Return the value that a preview uses for an unknown setting. None selects the default."""
        name, before = pattern(path), value_at(self.previous, path)
        if reason_to_be_known(name):
            raise setting_error(path, self.output_not_allowed_reason(path))
        if not pulumi.runtime.is_dry_run():
            raise setting_error(
                path,
                "the value is unknown, because it comes from a resource that this update skips. Include that"
                " resource in the update",
            )
        if path[:2] in IMMUTABLE and before:
            return before
        if path[:2] == NETWORK:
            self.result.network = NetworkSource.UNKNOWN
        if f"{name}.*" in self.placeholders and path[-1] not in MAPS:
            return [self.assume((*path, index)) for index in range(len(before or ()) or 1)]
        template = self.placeholders.get(name) or self.placeholders.get(pattern((*path[:-1], "*")))
        # An item in a list of flags includes the flag's name, for which no dummy value is valid.
        if template is None or (path[-2:-1] == ("extraArgs",) and isinstance(path[-1], int)):
            self.assumed.append(path)
            return before
        if name == CLIENT_RANGE and not self.is_public:
            template = PRIVATE_CLIENT_RANGE
        index = next((part for part in path if isinstance(part, int)), 0)
        placeholder = template.format(key=path[-1], index=index, region=self.region)
        self.result.placeholders.add(placeholder)
        return placeholder

    def output_not_allowed_reason(self, path: Path) -> str:
        return (
            f"got an Output that is not known yet, but this setting {reason_to_be_known(pattern(path))}. Pass a"
            " known value, or first create its source with `pulumi up --target`"
        )


def without_secrets(value: Any, path: Path = ()) -> Any:
    """Return a copy of the settings with a dummy value in place of each setting that may be a secret."""
    if pattern(path) in SECRET:
        return PLACEHOLDERS[pattern(path)]
    if isinstance(value, Mapping):
        return {key: without_secrets(item, (*path, key)) for key, item in value.items()}
    if isinstance(value, list):
        return [without_secrets(item, (*path, index)) for index, item in enumerate(value)]
    return value


def value_at(settings: Any, path: Path) -> Any:
    for key in path:
        items = dict(enumerate(settings)) if isinstance(settings, list) else settings
        settings = items.get(key) if isinstance(items, Mapping) else None
    return settings


def setting_error(path: Path, reason: str) -> SettingsError:
    return SettingsError(f"{NAMESPACE}:{dotted(path)}: {reason}.")
