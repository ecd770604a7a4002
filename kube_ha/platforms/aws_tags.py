"""Tags that identify a cluster's AWS resources."""

from typing import Final

CLUSTER_TAG: Final = "kube-ha:cluster"
ROLE_TAG: Final = "kube-ha:role"
