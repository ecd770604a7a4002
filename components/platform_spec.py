"""Platform descriptions for shared code. Each cloud's `platforms.py` provides them without importing an SDK."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from kube_ha.cli.cloud_commands import CloudCommands
    from kube_ha.components.base import ControlPlane

UNKNOWN: Final = "knownafterupdate"
"""Text in every placeholder for a value that is unknown in a preview (`inputs.py`)."""


@dataclass(frozen=True)
class Tagging:
    key: re.Pattern[str]
    value: re.Pattern[str]
    accepted: str
    """Description of the rules, for error messages."""


@dataclass(frozen=True)
class AccountSource:
    """The resource output that contains a control plane's account in a stack's state."""

    noun: str
    """The cloud's term for an account, such as "subscription"."""
    type: str
    name: str
    """Resource name. `{}` is replaced by the control plane's name."""
    output: str
    pattern: str
    """Regular expression whose first group is the account."""


@dataclass(frozen=True)
class NetworkArgument:
    """An argument of a typed component that sets one key of `network.existing`."""

    key: str
    description: str
    by_zone: bool = False


@dataclass(frozen=True, kw_only=True)
class CloudSpec:
    """Properties that all kinds of control plane in a cloud share."""

    regions: Mapping[str, tuple[str, ...]]
    """Map from region to its zones, in order of preference."""
    provider: str
    """Name of the Pulumi package, such as `azure-native`."""
    region_key: str = "region"
    """Name of the provider's region setting."""
    machine_type: tuple[re.Pattern[str], str] | None = None
    """Pattern and example of a machine type. None if the cloud has no types."""
    network_id: tuple[re.Pattern[str], str] | None = None
    """Pattern and example of a network ID. None if a control plane always creates its network."""
    tagging: Tagging | None = None
    account: AccountSource | None = None
    placeholders: Mapping[str, str] = field(default_factory=dict)
    """Preview placeholders for the settings whose format depends on the cloud."""
    commands: Callable[[], CloudCommands] | None = None
    """Function that returns the cloud-specific CLI commands. None if the defaults are enough."""


@dataclass(frozen=True, kw_only=True)
class Platform:
    """One kind of control plane in one cloud."""

    cloud: CloudSpec
    component: Callable[[], type[ControlPlane]]
    """Function that returns the class that creates the resources. It imports the cloud's SDK, which is slow."""
    network_arguments: Mapping[str, NetworkArgument] = field(default_factory=dict)
