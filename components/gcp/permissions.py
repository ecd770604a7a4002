"""The permissions needed to deploy a stack on Google Cloud. Pure.

tests/integration/gcp/test_published.py compares the list with what the stacks register.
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
    # An administrator of the project's clusters also comes in by their DNS endpoint.
    "roles/container.admin": ("container.clusters.connect", "container.clusters.create", "container.clusters.update"),
    "roles/gkebackup.admin": ("gkebackup.backupPlans.create",),
    "roles/iam.serviceAccountAdmin": ("iam.serviceAccounts.create",),
    # Nodes run as an account of the stack's own.
    "roles/iam.serviceAccountUser": ("iam.serviceAccounts.actAs",),
    "roles/monitoring.editor": ("monitoring.alertPolicies.create", "monitoring.notificationChannels.create"),
    "roles/pubsub.admin": ("pubsub.topics.create", "pubsub.topics.setIamPolicy"),
    "roles/resourcemanager.projectIamAdmin": ("resourcemanager.projects.setIamPolicy",),
    "roles/serviceusage.serviceUsageAdmin": ("serviceusage.services.enable",),
}
"""The narrowest of Google's own roles → what the program needs of it."""


def roles(*, own_network: bool) -> Mapping[str, tuple[str, ...]]:
    """Those of a stack that makes its network, or of one that does not."""
    return {role: needed for role, needed in ROLES.items() if own_network or role != NETWORK}
