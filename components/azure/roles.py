"""Assignments of Azure built-in roles, each with the narrowest possible scope."""

from collections.abc import Sequence
from datetime import datetime
from enum import StrEnum
from typing import Any, Final

import pulumi
from pulumi_azure_native import authorization

from kube_ha.control_plane.managed_delays import wait_for_propagation

PROPAGATION_SECONDS: Final = 120
"""Time to wait for a new Azure role assignment to take effect.

This usually takes one or two minutes, although Azure documents up to ten ("Troubleshoot Azure RBAC").
"""


class Role(StrEnum):
    """IDs of built-in roles, which are the same in all subscriptions (Microsoft Learn, "Azure built-in roles")."""

    AKS_CLUSTER_USER = "4abbcc35-e782-43d8-92c5-2d3f1bd2253f"
    AKS_RBAC_CLUSTER_ADMIN = "b1ff04bb-8a4e-4dc4-8eb5-8693973ce19b"
    AKS_RBAC_READER = "7f6c6a51-bcf8-42ba-9220-52d62157d7db"
    AKS_RBAC_WRITER = "a7ffa36f-339b-4b5c-8bdf-e2c188b2c0eb"
    CONTRIBUTOR = "b24988ac-6180-42a0-ab88-20f7382dd24c"
    KEY_VAULT_CONTRIBUTOR = "f25e0fa2-a7c8-4377-a976-54943a77a395"
    KEY_VAULT_CRYPTO_USER = "12338af0-0e69-4776-bea7-57ae8d297424"
    KEY_VAULT_CRYPTO_SERVICE_ENCRYPTION_USER = "e147488a-f6f5-4113-8e2d-b22465e65bf6"
    MANAGED_IDENTITY_OPERATOR = "f1a07417-d97a-45cb-824c-7a7467783830"
    NETWORK_CONTRIBUTOR = "4d97b98b-1d4f-4787-a291-c67834d212e7"
    OWNER = "8e3af657-a8ff-443c-a75c-2fe8c4bcb635"
    READER = "acdd72a7-3385-48ef-bd42-f606fba81ae7"
    STORAGE_BLOB_DATA_CONTRIBUTOR = "ba92f5b4-2d11-453d-a403-e96b0029c9fe"


def assign(
    name: str,
    role: Role,
    *,
    to: pulumi.Input[str],
    on: pulumi.Input[str],
    opts: pulumi.ResourceOptions,
    principal_type: str | None = "ServicePrincipal",
) -> authorization.RoleAssignment:
    """Assign a built-in role to a principal on a resource.

    Args:
        to: Principal ID.
        on: Resource ID.
        principal_type: Type of the principal. The default suits managed identities. None lets Azure look it up.
    """
    return authorization.RoleAssignment(
        name,
        principal_id=to,
        # A new identity takes time to appear in the directory. With an explicit type, Azure skips the lookup.
        # The SDK replaces a plain None with "User", but the deployer may be a pipeline, so an output wraps None.
        principal_type=principal_type or pulumi.Output.from_input(None),
        role_definition_id=pulumi.Output.from_input(on).apply(lambda scope: role_definition_id(scope, role)),
        scope=on,
        opts=opts,
    )


def after_propagation(value: pulumi.Input[str], grants: Sequence[authorization.RoleAssignment]) -> pulumi.Output[str]:
    """Return `value` as a Pulumi output that resolves only after new Azure role assignments take effect.

    Args:
        grants: Role assignments to wait for. The wait counts from their creation, so later Pulumi updates do not wait.
    """

    async def wait(values: Sequence[str]) -> str:
        result, *creation_times = values
        newest = max(map(datetime.fromisoformat, creation_times))
        await wait_for_propagation(newest, PROPAGATION_SECONDS, "the Azure role assignments have propagated")
        return result

    if not grants:
        return pulumi.Output.from_input(value)
    return pulumi.Output.all(value, *[grant.created_on for grant in grants]).apply(wait)


def principal_of(resource: pulumi.CustomResource, identity: pulumi.Output[Any]) -> pulumi.Output[str]:
    """Return the principal ID of a resource's system-assigned identity.

    In a Pulumi preview, a new resource has no principal ID yet. The returned output is then unknown, not None.
    """
    principal = identity.apply(lambda resolved: resolved.principal_id if resolved else None)
    return pulumi.Output.all(resource.id, principal).apply(lambda values: str(values[1]))


def role_definition_id(scope: str, role: Role) -> str:
    subscription = scope.split("/")[2]
    return f"/subscriptions/{subscription}/providers/Microsoft.Authorization/roleDefinitions/{role}"
