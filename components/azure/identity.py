"""The identity of a managed cluster on Azure."""

from collections.abc import Mapping
from dataclasses import dataclass

import pulumi
from pulumi_azure_native import managedidentity

from kube_ha.components.azure.place import Place
from kube_ha.components.azure.roles import Role, assign, settled


@dataclass(frozen=True, kw_only=True)
class IdentityArgs:
    """The inputs of an identity."""

    place: Place
    subnets: Mapping[str, pulumi.Input[str]]
    """Name → ID of those in which the cluster has addresses."""


class Identity(pulumi.ComponentResource):
    """Two identities, made before the cluster so that it may do what it has to from its first minute: the control
    plane's, and that of the kubelets, which may do nothing but what somebody adds (pull images, say).
    """

    id: pulumi.Output[str]
    """Known when it may do what a cluster has to: AKS checks it before it makes one."""
    principal_id: pulumi.Output[str]
    kubelet: managedidentity.UserAssignedIdentity

    def __init__(self, name: str, args: IdentityArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        super().__init__("kube-ha:azure:Identity", name, None, opts)
        self.args, self.child = args, pulumi.ResourceOptions(parent=self)
        control_plane = self.identity(f"{name}-control-plane")
        self.kubelet = self.identity(f"{name}-kubelet")
        self.principal_id = control_plane.principal_id
        hands = assign(
            f"{name}-hands-kubelets-theirs",
            Role.MANAGED_IDENTITY_OPERATOR,
            to=self.principal_id,
            on=self.kubelet.id,
            opts=self.child,
        )
        joins = [
            assign(
                f"{name}-joins-{subnet}", Role.NETWORK_CONTRIBUTOR, to=self.principal_id, on=identity, opts=self.child
            )
            for subnet, identity in args.subnets.items()
        ]
        self.id = settled(control_plane.id, [hands, *joins])
        self.register_outputs({"id": self.id, "principalId": self.principal_id})

    def identity(self, name: str) -> managedidentity.UserAssignedIdentity:
        return managedidentity.UserAssignedIdentity(
            name,
            **self.args.place.arguments,
            opts=self.child,
        )
