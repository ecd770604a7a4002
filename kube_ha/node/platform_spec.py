"""A platform's description for its machines. Each file of `platforms/` provides one."""

from collections.abc import Callable
from dataclasses import dataclass

from kube_ha.node.agent.cloud import Cloud


@dataclass(frozen=True, kw_only=True)
class Platform:
    """A platform's adapter, boot commands and capabilities. The defaults describe one that offers nothing."""

    connect: Callable[[str], Cloud] | None = None
    """Returns the agent's adapter for a bucket. Only this function may import the cloud's SDK."""
    fetch: str = ""
    """Shell command that writes the object `$KEY` of `$BUCKET` to `$FILE`, with the programs of the stock image."""
    worker_boot: str = ""
    """Shell commands that set `$TOKEN` from the secret `$SECRET`, and `$ZONE` and `$PROVIDER_ID`. Empty if workers
    cannot read secrets."""
    region: Callable[[str], str] = lambda zone: zone.rpartition("-")[0]
    """Returns a zone's region."""
    health_check: tuple[float, int] | None = None
    """Interval in seconds, and threshold, of the load balancer's health check."""

    has_cloud_controller: bool = False
    """Whether a cloud controller manager initializes Nodes, and deletes those of machines that are gone."""
    replaces_workers: bool = False
    """Whether the adapter implements `WorkerGroups`."""
    remembers_ended_machines: bool = False
    """Whether the adapter implements `Ended`."""
    lists_machines: bool = False
    """Whether the adapter implements `Directory`."""
    routes_service_addresses: bool = False
    """Whether the agents give addresses to Services of type LoadBalancer."""
    has_ebs: bool = False
    """Whether pods get EBS volumes. Otherwise their volumes are folders on a node."""
    has_session_manager: bool = False
    has_pod_identity: bool = False
