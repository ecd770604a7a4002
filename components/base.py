"""Base class of the component that creates a platform's resources, and the outputs that all platforms have."""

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
"""Time to wait for the rest of a network that the same update creates."""


@dataclass(frozen=True, kw_only=True)
class ControlPlaneArgs:
    """The validated inputs of a control plane."""

    settings: Settings
    topology: Topology
    workers_version: str = ""
    """Kubernetes version of the workers, or empty if it equals the control plane's version."""
    saved: Mapping[str, Any] = field(default_factory=dict)
    """Values saved by the last successful update."""
    account: str = ""
    """Cloud account of the running control plane, or empty for a new control plane."""
    network: NetworkSource = NetworkSource.LITERAL
    parent: pulumi.Resource | None = None
    """The public component that wraps the control plane, or None if the settings come from a stack file."""


class IncompleteNetworkError(SettingsError):
    """A network lacks a resource that the same update may still be creating."""


@contextmanager
def report_settings_errors(stack: str) -> Iterator[None]:
    """Convert a SettingsError to a RunError that names the stack."""
    try:
        yield
    except SettingsError as error:
        raise pulumi.RunError(f"stack {stack}:\n{error}") from None


def provider_options(args: ControlPlaneArgs) -> pulumi.ResourceOptions:
    """Return the options for a provider that kube-ha creates. In 0.2.0 and earlier, the provider had no parent."""
    if args.parent is None:
        return pulumi.ResourceOptions()
    return pulumi.ResourceOptions(parent=args.parent, aliases=[pulumi.Alias(parent=pulumi.ROOT_STACK_RESOURCE)])


def check_account(name: str, args: ControlPlaneArgs, account: str | None) -> None:
    """Raise `RunError` if the provider's account is unknown or differs from the running control plane's."""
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
    """Base component that registers the declaration for the policy pack and sets the topology outputs.

    A platform's subclass creates the resources, sets `endpoint`, `kubeconfig` and `backups`, and calls `complete()`.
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
        """Values that the next run receives as `args.saved`."""
        self.zones = pulumi.Output.from_input(list(topology.zones))
        self.masters = pulumi.Output.from_input([master.name for master in topology.masters])
        self.members = pulumi.Output.from_input([member.name for member in topology.members])
        self.survives = pulumi.Output.from_input(list(topology.survives))
        self.issuer = pulumi.Output.from_input({})
        self.application = pulumi.Output.from_input("")

    def look_up_network(self, look_up: Callable[[], T], assume: Callable[[], T]) -> T:
        """Return the result of looking up an existing network, or `assume()` if a preview cannot look it up."""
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
        """Return the outputs that the platform's public class has in addition to `OUTPUTS`."""
        return {}

    def complete(self) -> None:
        self.register_outputs({output: getattr(self, output) for output in OUTPUTS})


OUTPUTS = ("endpoint", "kubeconfig", "zones", "masters", "members", "survives", "backups", "issuer", "application")


def export(control_plane: ControlPlane) -> None:
    for name in OUTPUTS:
        pulumi.export(name, getattr(control_plane, name))
