"""Google Cloud APIs that a control plane needs in its project."""

from typing import Final

PREREQUISITE_APIS: Final = ("cloudresourcemanager", "serviceusage")
"""APIs that must already be enabled. The provider uses them to read the project and to enable other APIs."""

APIS: Final = ("cloudkms", "compute", "container", "gkebackup", "iam", "logging", "monitoring", "pubsub")
"""Google Cloud APIs that kube-ha enables in the project."""
