"""Role assignments that give principals access to an AKS cluster, with fewer rights than an administrator."""

from collections.abc import Sequence
from typing import Final

import pulumi

from kube_ha.components.azure.roles import Role, assign
from kube_ha.settings.managed import AccessGrant

ROLES: Final = {"view": Role.AKS_RBAC_READER, "edit": Role.AKS_RBAC_WRITER}


def grant_access(
    name: str, grants: Sequence[AccessGrant], cluster_id: pulumi.Output[str], opts: pulumi.ResourceOptions
) -> None:
    for grant in grants:
        # The first role only allows downloading a kubeconfig.
        assignments = {"kubeconfig": (Role.AKS_CLUSTER_USER, cluster_id)}
        for namespace in grant.namespaces:
            scope = pulumi.Output.concat(cluster_id, "/namespaces/", namespace)
            assignments[f"{grant.role}-{namespace}"] = ROLES[grant.role], scope
        if not grant.namespaces:
            assignments[grant.role] = ROLES[grant.role], cluster_id
        for label, (role, scope) in assignments.items():
            assign(
                f"{name}-{grant.principal}-{label}", role, to=grant.principal, on=scope, principal_type=None, opts=opts
            )
