"""Managed identities of an AKS cluster."""

from collections.abc import Mapping
from dataclasses import dataclass, field

import pulumi
from pulumi_azure_native import managedidentity

from kube_ha.components.azure.placement import Placement
from kube_ha.components.azure.roles import Role, after_propagation, assign
from kube_ha.components.azure.unchanging import unchanging
from kube_ha.components.deployed import Deployed


@dataclass(frozen=True, kw_only=True)
class IdentityArgs:
    place: Placement
    subnets: Mapping[str, pulumi.Input[str]]
    """Subnets that the cluster uses, as a map from a label (`nodes` or `api-server`) to the subnet's ID."""
    deployed: Deployed = field(default_factory=Deployed)


class Identity(pulumi.ComponentResource):
    """Managed identities for the control plane and the kubelets.

    The identities are created before the cluster, so that it has its permissions from the start. The kubelet identity
    has no roles. Users add roles as needed, for example to pull images.
    """

    id: pulumi.Output[str]
    """Resource ID of the control plane's managed identity.

    The output resolves only after the identity's role assignments take effect. AKS checks these roles when it creates
    the cluster.
    """
    principal_id: pulumi.Output[str]
    kubelet: managedidentity.UserAssignedIdentity
    kubelet_principal_id: pulumi.Output[str]
    kubelet_client_id: pulumi.Output[str]

    def __init__(self, name: str, args: IdentityArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        super().__init__("kube-ha:azure:Identity", name, None, opts)
        self.args, self.child = args, pulumi.ResourceOptions(parent=self)
        control_plane = self.create_identity(f"{name}-control-plane")
        self.kubelet = self.create_identity(f"{name}-kubelet")
        self.principal_id = unchanging(control_plane, "principalId", control_plane.principal_id, args.deployed)
        self.kubelet_principal_id = unchanging(self.kubelet, "principalId", self.kubelet.principal_id, args.deployed)
        self.kubelet_client_id = unchanging(self.kubelet, "clientId", self.kubelet.client_id, args.deployed)
        operator_assignment = assign(
            f"{name}-hands-kubelets-theirs",
            Role.MANAGED_IDENTITY_OPERATOR,
            to=self.principal_id,
            on=self.kubelet.id,
            opts=self.child,
        )
        subnet_assignments = [
            assign(
                f"{name}-joins-{subnet}", Role.NETWORK_CONTRIBUTOR, to=self.principal_id, on=subnet_id, opts=self.child
            )
            for subnet, subnet_id in args.subnets.items()
        ]
        self.id = after_propagation(control_plane.id, [operator_assignment, *subnet_assignments])
        self.register_outputs({"id": self.id, "principalId": self.principal_id})

    def create_identity(self, name: str) -> managedidentity.UserAssignedIdentity:
        return managedidentity.UserAssignedIdentity(
            name,
            **self.args.place.arguments,
            opts=self.child,
        )
