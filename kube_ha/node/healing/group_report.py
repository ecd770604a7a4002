"""The report on the cloud's machine groups, which one control plane node keeps in the bucket for `pulumi up`."""

from typing import Final

from kube_ha.node.etcd.record import Stored

FAILING: Final = "new-machines"
"""Subject of the agent's warning about a group whose new machines do not work."""


class GroupStatus(Stored):
    template: str
    """The boot configuration of the group's new instances."""
    types: tuple[str, ...] = ()
    """The instance types that a worker group may launch."""
    ready: int = 0
    """Number of working instances that have the template and one of the types."""
    unfinished: int = 0
    """Number of instances that are outdated, or in service without working."""
    reasons: dict[str, str] = {}  # noqa: RUF012 - pydantic copies defaults
    """Maps a few of the instances that are not counted as ready to the reason."""
    failure: str = ""
    """The instance at which the template has failed, and the cause. It stays until another new instance works."""
    is_verified: bool = False
    """Whether a worker with the template has passed the application checks."""
    failed_checks: int = 0
    """Number of workers with the template that have failed the application checks."""


class GroupReport(Stored):
    time: float
    groups: dict[str, GroupStatus]
    worker_versions: tuple[str, ...] = ()
    """Kubernetes versions of the kubelets in worker groups."""
    endpoint_error: str = ""
    """Reason why the API does not answer through its load balancer."""
