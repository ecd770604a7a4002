"""Managed identities of an AKS cluster."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Final

import pulumi
from pulumi_azure_native import managedidentity

from kube_ha.components.azure.placement import Placement
from kube_ha.components.azure.roles import Role, after_propagation, assign
from kube_ha.components.azure.unchanging import unchanging
from kube_ha.components.deployed import Deployed
from kube_ha.components.inputs import unknown
from kube_ha.platforms.platform_spec import UNKNOWN
from kube_ha.settings.identities import IdentitySettings

KUBELET_ROLE: Final = Role.MANAGED_IDENTITY_OPERATOR
SUBNET_ROLE: Final = Role.NETWORK_CONTRIBUTOR


@dataclass(frozen=True, kw_only=True)
class IdentityArgs:
    place: Placement
    subnets: Mapping[str, pulumi.Input[str]]
    """Subnets that the cluster uses, as a map from a label (`nodes` or `api-server`) to the subnet's ID."""
    deployed: Deployed = field(default_factory=Deployed)
    own: IdentitySettings = field(default_factory=IdentitySettings)
    has_own_network: bool = False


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
        own = args.own
        id_, self.principal_id, _ = self._identifiers(f"{name}-control-plane", own.control_plane)
        self.kubelet_id, self.kubelet_principal_id, self.kubelet_client_id = self._identifiers(
            f"{name}-kubelet", own.workers
        )
        # Azure refuses a second, equal assignment. So the user assigns the roles between the user's own resources.
        scopes: dict[str, tuple[Role, pulumi.Input[str]]] = {}
        if not (own.control_plane and own.workers):
            scopes["hands-kubelets-theirs"] = KUBELET_ROLE, self.kubelet_id
        if not (own.control_plane and args.has_own_network):
            scopes |= {f"joins-{label}": (SUBNET_ROLE, subnet) for label, subnet in args.subnets.items()}
        grants = [
            assign(f"{name}-{label}", role, to=self.principal_id, on=scope, opts=self.child)
            for label, (role, scope) in scopes.items()
        ]
        self.id = after_propagation(id_, grants)
        self.register_outputs({"id": self.id, "principalId": self.principal_id})

    def _identifiers(self, name: str, own: str | None) -> tuple[pulumi.Output[str], ...]:
        """Return the resource ID, the principal ID and the client ID of a new identity, or of the user's identity."""
        if own and UNKNOWN in own:
            return unknown(), unknown(), unknown()
        identity = (
            managedidentity.UserAssignedIdentity.get(name, own, self.child) if own else self.create_identity(name)
        )
        if name.endswith("-kubelet"):
            self.kubelet = identity
        return (
            identity.id,
            unchanging(identity, "principalId", identity.principal_id, self.args.deployed),
            unchanging(identity, "clientId", identity.client_id, self.args.deployed),
        )

    def create_identity(self, name: str) -> managedidentity.UserAssignedIdentity:
        return managedidentity.UserAssignedIdentity(
            name,
            **self.args.place.arguments,
            opts=self.child,
        )
