"""Data classes that describe a cloud and its kinds of control plane to the cloud-independent code.

Each cloud's module in this folder creates instances of these classes without importing the cloud's SDK.
"""

import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from kube_ha.cli.clouds.cloud_commands import CloudCommands
    from kube_ha.components.base import ControlPlane
    from kube_ha.operations.cluster import Cluster

UNKNOWN: Final = "knownafterupdate"
"""Text that marks a string as a dummy value. A preview uses such dummy values for Pulumi Outputs that are unknown."""


@dataclass(frozen=True)
class Tagging:
    key: re.Pattern[str]
    value: re.Pattern[str]
    accepted: str
    """Description of the tag keys and values that the cloud accepts, for error messages."""


@dataclass(frozen=True)
class AccountSource:
    """Location of a control plane's cloud account ID in the Pulumi state: a resource and one of its outputs."""

    noun: str
    """The cloud's term for an account, such as "subscription"."""
    type: str
    name: str
    """Pulumi name of the resource whose output contains the account ID. `{}` is replaced by the control plane's name.
    """
    output: str
    pattern: str
    """Regular expression that extracts the account ID from the resource's output. The first group is the ID."""


@dataclass(frozen=True)
class NetworkArgument:
    """A component argument that describes the user's existing network, such as `network_id`.

    Each such argument sets one key of the setting `network.existing`.
    """

    key: str
    description: str
    by_zone: bool = False


@dataclass(frozen=True, kw_only=True)
class CloudSpec:
    """Properties of one cloud that apply to both its managed and its self-managed control planes."""

    regions: Mapping[str, tuple[str, ...]]
    """Maps each region to its zones. The preferred zones come first."""
    provider: str
    """Name of the Pulumi package, such as `azure-native`."""
    region_key: str = "region"
    """Name of the Pulumi provider's configuration key that selects the region."""
    region_variables: tuple[str, ...] = ()
    """Environment variables that select the region if the provider has none."""
    machine_type: tuple[re.Pattern[str], str] | None = None
    """Regular expression for a valid machine type, and an example for error messages.

    None if the cloud has no machine types.
    """
    network_id: tuple[re.Pattern[str], str] | None = None
    """Regular expression for a valid network ID, and an example for error messages.

    None if existing networks cannot be used in this cloud.
    """
    tagging: Tagging | None = None
    account: AccountSource | None = None
    placeholders: Mapping[str, str] = field(default_factory=dict)
    """Maps a setting's name to a dummy value in this cloud's format.

    A preview uses the dummy value if the setting is a Pulumi Output whose value is not known yet.
    """
    commands: Callable[[], CloudCommands] | None = None
    """Function that returns the cloud-specific parts of the CLI commands. None if the default `CloudCommands` is
    enough.
    """
    cluster: Callable[[], type[Cluster]] | None = None
    """Function that returns the class through which a Pulumi run reaches the store and a private API."""


@dataclass(frozen=True, kw_only=True)
class Platform:
    """A supported combination of a cloud and a kind of control plane (managed or self-managed), such as EKS on AWS."""

    cloud: CloudSpec
    component: Callable[[], type[ControlPlane]]
    """Function that imports and returns the platform's control plane class. The import is deferred because SDKs load
    slowly.
    """
    network_arguments: Mapping[str, NetworkArgument] = field(default_factory=dict)


def describe_missing_extra(cloud: str, error: ModuleNotFoundError) -> str:
    return f"a stack on {cloud} needs the Python module {error.name}. Run `pip install 'kube-ha[{cloud}]'`"
