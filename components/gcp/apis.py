"""Google Cloud APIs that a control plane needs in its project."""

from typing import Final

PREREQUISITE_APIS: Final = ("cloudresourcemanager", "serviceusage")
"""Google Cloud APIs that the user must enable before deploying.

The Pulumi provider needs them to read the Google Cloud project and to enable the remaining APIs.
"""

APIS: Final = ("cloudkms", "compute", "container", "gkebackup", "iam", "logging", "monitoring", "pubsub")
"""Google Cloud APIs that kube-ha enables in the user's Google Cloud project."""
