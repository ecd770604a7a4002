"""By what a stack's own things are known in a project. Pure."""

from typing import Final

CLUSTER_LABEL: Final = "kube-ha-cluster"


def description(stack: str) -> str:
    """Of its network, which takes no labels."""
    return f"kube-ha: {stack}"
