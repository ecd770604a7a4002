"""The contract of a stack's outputs, for every control plane, self-managed or managed, in every cloud."""

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass

import pulumi

from kube_ha.control_plane.declaration import declaration
from kube_ha.control_plane.topology import Topology
from kube_ha.settings.stack import Settings, SettingsError


@dataclass(frozen=True, kw_only=True)
class ControlPlaneArgs:
    """The inputs of a control plane, in every cloud."""

    settings: Settings
    topology: Topology
    workers_version: str = ""
    """Of Kubernetes on workers; empty where it is the control plane's."""


@contextmanager
def checking(stack: str) -> Iterator[None]:
    """A setting that is refused ends the program, with a message that names the stack."""
    try:
        yield
    except SettingsError as error:
        raise pulumi.RunError(f"stack {stack}:\n{error}") from None


class ControlPlane(pulumi.ComponentResource):
    """The base of `ControlPlane` in `kube_ha.<cloud>.self_managed` and in `managed`: the declaration of what
    it will be, its outputs, and those of them that the topology knows.
    """

    endpoint: pulumi.Output[str]
    """URL of the API."""
    kubeconfig: pulumi.Output[str]
    """For the administrator; secret."""
    zones: pulumi.Output[list[str]]
    masters: pulumi.Output[list[str]]
    members: pulumi.Output[list[str]]
    """etcd members; as masters, none where the cloud keeps them to itself."""
    survives: pulumi.Output[list[str]]
    """The failures that the API survives, in words."""
    backups: pulumi.Output[str]
    """The location of snapshots; for a managed control plane, of the cloud's backups."""
    issuer: pulumi.Output[dict[str, str]]
    """Of service accounts' tokens, for the roles of pods: `url`, and what else the cloud needs; or empty."""
    application: pulumi.Output[str]
    """DNS name of the Application Load Balancer, where a stack on AWS has one; else empty."""

    def __init__(self, name: str, args: ControlPlaneArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        settings, topology = args.settings, args.topology
        declared = declaration(settings, topology, args.workers_version)
        super().__init__(f"kube-ha:{settings.cloud}:ControlPlane", name, declared, opts)
        self.name = name
        self.settings, self.topology = settings, topology
        self.child = pulumi.ResourceOptions(parent=self)
        self.zones = pulumi.Output.from_input(list(topology.zones))
        self.masters = pulumi.Output.from_input([master.name for master in topology.masters])
        self.members = pulumi.Output.from_input([member.name for member in topology.members])
        self.survives = pulumi.Output.from_input(list(topology.survives))
        self.issuer = pulumi.Output.from_input({})
        self.application = pulumi.Output.from_input("")

    def complete(self) -> None:
        """The last thing a control plane does: endpoint, kubeconfig and backups are there too."""
        self.register_outputs({output: getattr(self, output) for output in OUTPUTS})


OUTPUTS = ("endpoint", "kubeconfig", "zones", "masters", "members", "survives", "backups", "issuer", "application")


def export(control_plane: ControlPlane) -> None:
    """Make the contract the stack's outputs."""
    for name in OUTPUTS:
        pulumi.export(name, getattr(control_plane, name))
