"""IAM permissions needed to deploy a stack on Google Cloud.

tests/integration/components/gcp/test_published.py compares the list with the resources that the stacks register.
"""

from collections.abc import Mapping
from typing import Final

NETWORK: Final = "roles/compute.networkAdmin"

ROLES: Final[Mapping[str, tuple[str, ...]]] = {
    "roles/cloudkms.admin": (
        "cloudkms.cryptoKeys.create",
        "cloudkms.cryptoKeys.setIamPolicy",
        "cloudkms.keyRings.create",
    ),
    NETWORK: (
        "compute.networks.create",
        "compute.routers.create",
        "compute.routers.update",
        "compute.subnetworks.create",
    ),
    # `container.clusters.connect` is needed to reach a cluster through its DNS endpoint.
    "roles/container.admin": ("container.clusters.connect", "container.clusters.create", "container.clusters.update"),
    "roles/gkebackup.admin": ("gkebackup.backupPlans.create",),
    "roles/iam.serviceAccountAdmin": ("iam.serviceAccounts.create",),
    # The nodes run as a service account that the stack creates.
    "roles/iam.serviceAccountUser": ("iam.serviceAccounts.actAs",),
    "roles/monitoring.editor": ("monitoring.alertPolicies.create", "monitoring.notificationChannels.create"),
    "roles/pubsub.admin": ("pubsub.topics.create", "pubsub.topics.setIamPolicy"),
    "roles/resourcemanager.projectIamAdmin": ("resourcemanager.projects.setIamPolicy",),
    "roles/serviceusage.serviceUsageAdmin": ("serviceusage.services.enable",),
}
"""Maps each required IAM role to the permissions that the program needs from it.

Each role is the narrowest predefined role that has these permissions.
"""


def roles(
    *, own_network: bool, creates_account: bool = True, grants_roles: bool = True
) -> Mapping[str, tuple[str, ...]]:
    optional = {
        NETWORK: own_network,
        "roles/iam.serviceAccountAdmin": creates_account,
        "roles/resourcemanager.projectIamAdmin": creates_account or grants_roles,
    }
    return {role: needed for role, needed in ROLES.items() if optional.get(role, True)}
