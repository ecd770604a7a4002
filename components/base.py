"""Base class of the control plane components of all platforms (such as EKS or AKS), and their common outputs."""

import asyncio
import os
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, Final

import pulumi

from kube_ha.components import debug_log, protection
from kube_ha.components.deployed import Deployed
from kube_ha.components.inputs import NetworkSource, wait
from kube_ha.control_plane import downloads
from kube_ha.control_plane.configuration.build import SUMMARY, UserConfiguration
from kube_ha.control_plane.declaration import declaration
from kube_ha.control_plane.stack_versions import StackVersions
from kube_ha.control_plane.workload_tags import describe_change
from kube_ha.operations.steps import Step
from kube_ha.platforms.registry import CLOUDS
from kube_ha.settings.plans.topology import Topology
from kube_ha.settings.stack import Settings, SettingsError
from kube_ha.settings.state.records import Saved

if TYPE_CHECKING:
    from kube_ha.operations.cluster import Cluster


NETWORK_TIMEOUT_SECONDS: Final = 60
"""Time limit for retrying the lookup of a user's incomplete network.

The same Pulumi update may still be creating the missing part, such as a route table.
"""


@dataclass(frozen=True, kw_only=True)
class ControlPlaneArgs:
    """The validated inputs of a control plane."""

    settings: Settings
    topology: Topology
    workers_version: str = ""
    """Kubernetes version of the workers, or empty if it equals the control plane's version."""
    saved: Saved = field(default_factory=Saved)
    """Values that the last successful Pulumi update saved in the stack's state."""
    versions: StackVersions | None = None
    """Versions and checksums of a self-managed control plane. Default: those of `settings` and `saved`."""
    deployed: Deployed = field(default_factory=Deployed)
    configuration: UserConfiguration = field(default_factory=UserConfiguration)
    """The settings that the machines of a self-managed control plane apply in place."""
    attempted_revision: str = ""
    """Revision of `configuration` that the last update started to apply, whether or not that update succeeded."""
    account: str = ""
    """ID of the cloud account in which the control plane is already deployed, or empty for a new control plane."""
    network: NetworkSource = NetworkSource.LITERAL
    parent: pulumi.Resource | None = None
    """Parent component of this control plane in a user's Pulumi program, such as an `EksControlPlane`.

    None if the stack uses kube-ha's own Pulumi program.
    """
    has_transforms: bool = False
    """Whether the user passed transforms to `parent`. They run after the transforms of each resource."""
    running_cluster: Callable[[], Cluster] | None = None
    """Function that returns the cluster as the last update left it. None if the caller has not read the state."""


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


def is_turned_off(variable: str) -> bool:
    """Return whether the user turned a feature off with this environment variable."""
    return os.environ.get(variable, "").strip().lower() in ("no", "false", "0")


def provider_options(args: ControlPlaneArgs) -> pulumi.ResourceOptions:
    """Return the Pulumi resource options for a cloud provider that kube-ha creates, such as `aws.Provider`.

    Up to kube-ha 0.2.0, the provider had no parent resource. The options include an alias, so that Pulumi does not
    replace the provider in those stacks.
    """
    if args.parent is None:
        return pulumi.ResourceOptions()
    # For a new cluster, the alias could only match a provider of the user.
    aliases = [pulumi.Alias(parent=pulumi.ROOT_STACK_RESOURCE)] if args.deployed.resources else None
    return pulumi.ResourceOptions(parent=args.parent, aliases=aliases)


def check_account(name: str, args: ControlPlaneArgs, account: str | None) -> None:
    """Raise `RunError` if the provider's cloud account is unknown, or is not the account of the deployed cluster."""
    source = CLOUDS[args.settings.cloud].account
    noun = source.noun if source else "account"
    if not account and not downloads.is_mocked():
        raise pulumi.RunError(
            f"stack {name}:\nkube-ha cannot look up cloud resources, because the Pulumi provider's {noun} is"
            " not known yet. The provider's configuration depends on resources that do not exist yet. Create"
            " those resources first with `pulumi up --target`."
        )
    if account and args.account and args.account.lower() != account.lower():
        raise pulumi.RunError(
            f"stack {name}:\nthe cluster is in {noun} {args.account}, but its provider is for {account}. A"
            f" cluster cannot move to another {noun}, so nothing was changed. Use a Pulumi provider or"
            f" credentials for {args.account}. If an upgrade to kube-ha 0.3.0 or later caused this error, see"
            " docs/upgrades.md."
        )


class ControlPlane(pulumi.ComponentResource):
    """Base Pulumi component for the control plane of every platform, such as EKS or AKS.

    The component's inputs are a summary of the cluster, which the Pulumi policy pack checks. This class sets the
    outputs that list zones and machines.

    A subclass creates the cloud resources. It then sets `endpoint`, `kubeconfig` and `backups`, and calls `complete()`.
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
        debug_log.hide_secret_outputs()
        settings, topology = args.settings, args.topology
        if not settings.deletion_protection:
            opts = pulumi.ResourceOptions.merge(opts, pulumi.ResourceOptions(transformations=[protection.unprotect]))
        declared = declaration(settings, topology, args.workers_version)
        if args.configuration.summary:
            declared[SUMMARY] = dict(args.configuration.summary)
        default = settings.pod_security.enforced
        if level := default.level if default else args.configuration.pod_security:
            declared["podSecurity"] = level
        super().__init__(f"kube-ha:{settings.cloud}:ControlPlane", name, declared, opts)
        self.name, self.args, self.declared = name, args, declared
        if notice := describe_change(args.deployed.machine_tags(), settings.tags, may_have_more=args.has_transforms):
            pulumi.warn(notice, self)
        self.steps: list[Step] = []
        """Steps that the update runs, in order, once all resources and machines are up to date."""
        self.settings, self.topology = settings, topology
        self.child = pulumi.ResourceOptions(parent=self)
        self.member_addresses: Mapping[str, str] = {}
        """Map from machine name to its fixed address. Empty for a managed control plane."""
        self.to_save: dict[str, Any] = {}
        """Values to save in the stack's state for the next Pulumi run."""
        self.registered: dict[str, Any] = {}
        """The outputs without their waits. Pulumi saves no stack output if one of them depends on a failed wait."""
        self.zones = pulumi.Output.from_input(list(topology.zones))
        self.masters = pulumi.Output.from_input([master.name for master in topology.masters])
        self.members = pulumi.Output.from_input([member.name for member in topology.members])
        self.survives = pulumi.Output.from_input(list(topology.survives))
        self.issuer = pulumi.Output.from_input({})
        self.application = pulumi.Output.from_input("")

    def look_up_network[T](self, look_up: Callable[[], T], assume: Callable[[], T]) -> T:
        """Look up a user's existing network, and return it.

        Args:
            look_up: Function that reads the network from the cloud.
            assume: Function that returns a placeholder network. It is used when a Pulumi preview cannot read the
                network.
        """
        if self.args.network is NetworkSource.UNKNOWN:
            pulumi.info(
                "The network that you specified does not exist yet, so this preview cannot check it. kube-ha"
                " will check it during `pulumi up`.",
                self,
            )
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
                        pulumi.warn(
                            "kube-ha cannot use the existing network. `pulumi up` will fail unless the same"
                            f" update fixes these problems:\n{error}",
                            self,
                        )
                        return assume()
                    if not (from_program and isinstance(error, IncompleteNetworkError)) or time.monotonic() > deadline:
                        raise
                wait(asyncio.sleep(1))

    def attachments(self) -> Mapping[str, Any]:
        """Return the outputs that only this platform has, such as VPC and IAM role IDs.

        Users need these outputs to connect their own resources to the cluster.
        """
        return {}

    def before_update(self, operation: Callable[[Cluster], None]) -> None:
        """Run an operation now, unless this is a preview. Call this before creating the resources that need it."""
        if self.args.running_cluster and downloads.is_real_update():
            with downloads.show_progress():
                operation(self.args.running_cluster())

    def identifier(self) -> pulumi.Output[str]:
        """Return a value that survives changes of the endpoint and the CAs, and that previews of them know."""
        return self.steps_inputs()[0]

    def steps_inputs(self) -> tuple[pulumi.Output[str], pulumi.Output[str]]:
        """Return a value that identifies the cluster, and a kubeconfig that resolves when `steps` may start."""
        return self.endpoint, self.kubeconfig

    def complete(self) -> None:
        self.registered = {output: getattr(self, output) for output in OUTPUTS}
        self.register_outputs(self.registered)


OUTPUTS = ("endpoint", "kubeconfig", "zones", "masters", "members", "survives", "backups", "issuer", "application")


def export(control_plane: ControlPlane) -> None:
    for name in OUTPUTS:
        pulumi.export(name, control_plane.registered.get(name, getattr(control_plane, name)))
