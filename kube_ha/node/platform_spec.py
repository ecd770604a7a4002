"""Description of a platform as its machines see it. Each module in `platforms/` provides one."""

from collections.abc import Callable
from dataclasses import dataclass

from kube_ha.node.agent.cloud import Cloud


@dataclass(frozen=True, kw_only=True)
class Platform:
    """A platform's adapter, boot commands and capabilities. By default, a platform has no capabilities."""

    connect: Callable[[str], Cloud] | None = None
    """Function that returns the agent's cloud adapter for a bucket. Only this function may import the cloud's SDK."""
    fetch: str = ""
    """Shell command that downloads object `$KEY` from `$BUCKET` to `$FILE`, using only tools in the stock image."""
    worker_boot: str = ""
    """Shell commands that set `$TOKEN` (from the secret `$SECRET`), `$ZONE` and `$PROVIDER_ID`.

    Empty if workers cannot read secrets.
    """
    region: Callable[[str], str] = lambda zone: zone.rpartition("-")[0]
    health_check: tuple[float, int] | None = None
    """Interval in seconds and failure threshold of the load balancer's health check."""

    has_cloud_controller: bool = False
    """Whether a cloud controller manager initializes Nodes and deletes the Nodes of deleted machines."""
    replaces_workers: bool = False
    """Whether the adapter implements `WorkerGroups`."""
    remembers_ended_machines: bool = False
    """Whether the adapter implements `TerminationLookup`."""
    lists_machines: bool = False
    """Whether the adapter implements `InstanceLister`."""
    routes_service_addresses: bool = False
    """Whether the agents assign addresses to Services of type LoadBalancer."""
    has_ebs: bool = False
    """Whether pods get EBS volumes. Otherwise their volumes are directories on a node."""
    has_session_manager: bool = False
    has_pod_identity: bool = False
