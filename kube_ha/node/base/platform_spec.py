"""The properties of a cloud that its machines need. Each module in `platforms/` describes one cloud."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING

from kube_ha.node.base.cloud import Cloud

if TYPE_CHECKING:
    from kube_ha.node.base.step import Step


@dataclass(frozen=True, kw_only=True)
class Platform:
    """How a machine uses one cloud: the agent's cloud client, the boot commands, and the features that the cloud has.

    Every feature is off by default.
    """

    connect: Callable[[str], Cloud] | None = None
    """Function that takes a bucket name and returns the agent's cloud client.

    A platform module may import the cloud's SDK only inside this function.
    """
    fetch: str = ""
    """Shell command that downloads the object `$KEY` from `$BUCKET` to `$FILE`.

    It may use only tools from the OS image.
    """
    worker_boot: str = ""
    """Shell commands with which a booting worker sets `$ZONE`, `$PROVIDER_ID` and its bootstrap token `$TOKEN`.

    The token comes from the cloud secret named `$SECRET`. Empty if workers cannot read secrets on this cloud.
    """
    region: Callable[[str], str] = lambda zone: zone.rpartition("-")[0]
    health_check: tuple[float, int] | None = None
    """Interval in seconds and failure threshold of the load balancer's health check."""

    adapt_steps: Callable[[Sequence[Step]], Sequence[Step]] = lambda steps: steps
    """Function that takes the agent's common steps, and returns the steps for this platform."""
    programs: tuple[str, ...] = ()
    """Further packages of `kube_ha.node` whose `__main__.py` machines start from the agent's archive."""

    updates_in_place: bool = False
    """Whether a replacement reuses the machine, so that its applications can keep running."""
    hostname_can_change: bool = False
    """Whether other programs manage the hostname, so that the kubelet needs a fixed Node name."""
    has_cloud_controller: bool = False
    """Whether a cloud controller manager initializes Nodes and deletes the Nodes of deleted machines."""
    replaces_workers: bool = False
    """Whether the agent can replace worker machines. If so, its cloud client implements `WorkerGroups`."""
    has_launch_hooks: bool = False
    """Whether new instances stay out of service until they work. If so, the cloud client implements `LaunchHooks`."""
    remembers_ended_machines: bool = False
    """Whether the agent can ask the cloud if a machine was terminated (`TerminationLookup`)."""
    lists_machines: bool = False
    """Whether the agent can list the cloud's machines. If so, its cloud client implements `InstanceLister`."""
    routes_service_addresses: bool = False
    """Whether kube-ha assigns and routes the external IPs of LoadBalancer Services, because the cloud does not."""
    has_virtual_address: bool = False
    """Whether Keepalived may hold the API's address, so that pods must not send VRRP packets."""
    expires_audit_logs: bool = False
    """Whether a rule of the bucket deletes old audit logs. Otherwise the agents delete them."""
    has_ebs: bool = False
    """Whether pods get EBS volumes. Otherwise their volumes are directories on a node."""
    has_ecr: bool = False
    """Whether kubelets log in to Amazon ECR with their machine's role."""
    has_session_manager: bool = False
    has_pod_identity: bool = False
