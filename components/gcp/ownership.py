"""Label and description that identify a stack's resources in a Google Cloud project."""

from typing import Final

from kube_ha.platforms import gcp

CLUSTER_LABEL: Final = gcp.CLUSTER_LABEL


def network_description(stack: str) -> str:
    """Return the description that identifies a stack's network. Networks do not support labels."""
    return f"kube-ha: {stack}"
