"""A platform's description for shared code. Each folder's `platforms.py` provides one, without a cloud SDK."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from kube_ha.cli.cloud_commands import CloudCommands
    from kube_ha.components.base import ControlPlane

UNKNOWN: Final = "knownafterupdate"
"""Part of every placeholder for a value that a preview does not know yet (`inputs.py`)."""


@dataclass(frozen=True)
class Tagging:
    """A cloud's rules for tags."""

    key: re.Pattern[str]
    value: re.Pattern[str]
    accepted: str
    """The rules in words, for error messages."""


@dataclass(frozen=True)
class AccountSource:
    """The resource output that shows a control plane's account in a stack's state."""

    noun: str
    """The cloud's word for an account."""
    type: str
    name: str
    """Resource name; `{}` stands for the control plane's name."""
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
    """The facts that all kinds of control plane in a cloud share."""

    regions: Mapping[str, tuple[str, ...]]
    """Region → zones, first choice first."""
    provider: str
    """Name of the Pulumi package, such as `azure-native`."""
    region_key: str = "region"
    """The provider's setting for its region."""
    machine_type: tuple[re.Pattern[str], str] | None = None
    """Pattern and example of a machine type. None if the cloud has no types."""
    network_id: tuple[re.Pattern[str], str] | None = None
    """Pattern and example of a network ID. None if a control plane always creates its network."""
    tagging: Tagging | None = None
    """None if the cloud has no tags."""
    account: AccountSource | None = None
    placeholders: Mapping[str, str] = field(default_factory=dict)
    """Setting → a valid value for a preview, for the settings whose format depends on the cloud."""
    commands: Callable[[], CloudCommands] | None = None
    """Returns the cloud's part of the command line. None if the defaults are enough."""


@dataclass(frozen=True, kw_only=True)
class Platform:
    """One kind of control plane in one cloud."""

    cloud: CloudSpec
    component: Callable[[], type[ControlPlane]]
    """Imports the cloud's SDK, which is slow, and returns the class that creates the resources."""
    network_arguments: Mapping[str, NetworkArgument] = field(default_factory=dict)
