"""Base class of the control plane components of all platforms (such as EKS or AKS), and their common outputs."""

import asyncio
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import Any, Final, TypeVar

import pulumi

from kube_ha.components import protection
from kube_ha.components.inputs import NetworkSource, wait
from kube_ha.components.registry import CLOUDS
from kube_ha.control_plane import downloads
from kube_ha.control_plane.declaration import declaration
from kube_ha.control_plane.topology import Topology
from kube_ha.settings.stack import Settings, SettingsError

T = TypeVar("T")

NETWORK_TIMEOUT_SECONDS: Final = 60
"""Time to keep retrying the lookup of a user's network while the same Pulumi update is still creating parts of it."""


@dataclass(frozen=True, kw_only=True)
class ControlPlaneArgs:
    """The validated inputs of a control plane."""

    settings: Settings
    topology: Topology
    workers_version: str = ""
    """Kubernetes version of the workers, or empty if it equals the control plane's version."""
    saved: Mapping[str, Any] = field(default_factory=dict)
    """Values that the last successful Pulumi update saved in the stack's state, such as checksums of downloads."""
    account: str = ""
    """Cloud account of the running control plane, or empty for a new control plane."""
    network: NetworkSource = NetworkSource.LITERAL
    parent: pulumi.Resource | None = None
    """Component, such as `EksControlPlane`, through which a user's own program creates this control plane.

    None if kube-ha runs as the Pulumi program and reads its settings from the stack's configuration file.
    """


class IncompleteNetworkError(SettingsError):
    """Error for a user's network that lacks a resource, such as a route table.

    The same Pulumi update may still be creating the resource, so the lookup can be retried.
    """


@contextmanager
def report_settings_errors(stack: str) -> Iterator[None]:
    """Catch a SettingsError in the `with` block, and raise it as a Pulumi RunError that names the stack."""
    try:
        yield
    except SettingsError as error:
        raise pulumi.RunError(f"stack {stack}:\n{error}") from None


def provider_options(args: ControlPlaneArgs) -> pulumi.ResourceOptions:
    """Return the resource options for a cloud provider that kube-ha creates.

    In kube-ha 0.2.0 and earlier, the provider had no parent. An alias keeps Pulumi from replacing such a provider.
    """
    if args.parent is None:
        return pulumi.ResourceOptions()
    return pulumi.ResourceOptions(parent=args.parent, aliases=[pulumi.Alias(parent=pulumi.ROOT_STACK_RESOURCE)])


def check_account(name: str, args: ControlPlaneArgs, account: str | None) -> None:
    """Raise `RunError` if the provider's cloud account is unknown, or is not the account of the deployed cluster."""
    source = CLOUDS[args.settings.cloud].account
    noun = source.noun if source else "account"
    if not account and not downloads.is_mocked():
        raise pulumi.RunError(
            f"stack {name}:\nthe provider's {noun} is not known yet, so kube-ha cannot look up resources."
            " First create the resources that the provider's settings depend on, with `pulumi up --target`."
        )
    if account and args.account and args.account.lower() != account.lower():
        raise pulumi.RunError(
            f"stack {name}:\nthe cluster is in {noun} {args.account}, but its provider is for {account}. A"
            f" cluster cannot move, so nothing was changed. Use a provider or credentials for {args.account}."
            " Before 0.3.0, kube-ha ignored a provider in the component's options (docs/upgrades.md)."
        )


class ControlPlane(pulumi.ComponentResource):
    """Base component of every platform's control plane.

    It registers a summary of the cluster as its inputs, for the Pulumi policy pack to check. It also sets the outputs
    that list zones and machines. A subclass creates the resources, sets `endpoint`, `kubeconfig` and `backups`, and
    then calls `complete()`.
    """

    endpoint: pulumi.Output[str]
    kubeconfig: pulumi.Output[str]
    zones: pulumi.Output[list[str]]
    masters: pulumi.Output[list[str]]
    members: pulumi.Output[list[str]]
    survives: pulumi.Output[list[str]]
    backups: pulumi.Output[str]
    issuer: pulumi.Output[dict[str, str]]
    application: pulumi.Output[str]

    def __init__(self, name: str, args: ControlPlaneArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        settings, topology = args.settings, args.topology
        if not settings.deletion_protection:
            opts = pulumi.ResourceOptions.merge(opts, pulumi.ResourceOptions(transformations=[protection.unprotect]))
        declared = declaration(settings, topology, args.workers_version)
        super().__init__(f"kube-ha:{settings.cloud}:ControlPlane", name, declared, opts)
        self.name, self.args = name, args
        self.settings, self.topology = settings, topology
        self.child = pulumi.ResourceOptions(parent=self)
        self.member_addresses: Mapping[str, str] = {}
        """Map from machine name to its fixed address. Empty for a managed control plane."""
        self.to_save: dict[str, Any] = {}
        """Values to save in the stack's state. The next Pulumi run receives them as `args.saved`."""
        self.zones = pulumi.Output.from_input(list(topology.zones))
        self.masters = pulumi.Output.from_input([master.name for master in topology.masters])
        self.members = pulumi.Output.from_input([member.name for member in topology.members])
        self.survives = pulumi.Output.from_input(list(topology.survives))
        self.issuer = pulumi.Output.from_input({})
        self.application = pulumi.Output.from_input("")

    def look_up_network(self, look_up: Callable[[], T], assume: Callable[[], T]) -> T:
        """Call `look_up` to read a user's existing network, and return the result.

        If a Pulumi preview cannot read the network yet, return the placeholder network from `assume` instead.
        """
        if self.args.network is NetworkSource.UNKNOWN:
            pulumi.info("The network does not exist yet. It will be checked during the update.", self)
            return assume()
        # The caller's `depends_on` is satisfied once this component is registered.
        wait(self.urn.future())
        from_program = self.args.network is NetworkSource.PROGRAM
        deadline = time.monotonic() + NETWORK_TIMEOUT_SECONDS
        with report_settings_errors(self.name):
            while True:
                try:
                    return look_up()
                except SettingsError as error:
                    if from_program and pulumi.runtime.is_dry_run():
                        pulumi.warn(f"The update will fail unless it also fixes the network:\n{error}", self)
                        return assume()
                    if not (from_program and isinstance(error, IncompleteNetworkError)) or time.monotonic() > deadline:
                        raise
                wait(asyncio.sleep(1))

    def attachments(self) -> Mapping[str, Any]:
        """Return this platform's own outputs, such as VPC and IAM role IDs, to which users attach their resources.

        The outputs that all platforms share, such as `endpoint`, are not included.
        """
        return {}

    def complete(self) -> None:
        self.register_outputs({output: getattr(self, output) for output in OUTPUTS})


OUTPUTS = ("endpoint", "kubeconfig", "zones", "masters", "members", "survives", "backups", "issuer", "application")


def export(control_plane: ControlPlane) -> None:
    for name in OUTPUTS:
        pulumi.export(name, getattr(control_plane, name))
