"""Remove what would make AWS refuse an update: a load balancer's protection, and a deleted cluster's log groups."""

from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any, Final

from kube_ha.operations.base.refused import RefusedError
from kube_ha.operations.base.stack_state import Resource, resource_name
from kube_ha.settings.stack import Settings
from kube_ha.toolchain.progress import warn

if TYPE_CHECKING:
    from kube_ha.operations.clouds.aws.session import Aws
    from kube_ha.operations.cluster import Cluster

BALANCER: Final = "aws:lb/loadBalancer:LoadBalancer"


def removed_balancers(settings: Settings, stack: str, balancers: Sequence[Resource]) -> list[Resource]:
    """Return the AWS load balancers that the next update deletes.

    A load balancer is deleted if the settings no longer include it. It is also deleted if it changes between internal
    and internet-facing, because AWS must then replace it.
    """
    config = settings.load_balancer
    internal = {stack: True} if settings.topology.load_balancer else {}
    if config.public:
        internal[f"{stack}-public"] = False
    if config.certificate:
        internal[f"{stack}-tokens"] = not config.public
    return [
        resource
        for resource in balancers
        if internal.get(resource_name(resource))
        is not bool((resource.get("inputs") or resource["outputs"]).get("internal"))
    ]


LOGS: Final = "aws:cloudwatch/logGroup:LogGroup"


def log_group(stack: str) -> str:
    return f"/aws/eks/{stack}/cluster"


def remove_logs(client: Callable[[str], Any], stack: str, keep: Sequence[str] = ()) -> None:
    """Delete the log groups of a deleted EKS cluster's control plane and metrics, except those in `keep`.

    EKS writes logs for a few minutes after the cluster is deleted, which recreates the log group. The next `pulumi up`
    would then fail because the log group already exists.
    """
    eks, logs = client("eks"), client("logs")
    try:
        eks.describe_cluster(name=stack)
    except eks.exceptions.ResourceNotFoundException:
        for group in (log_group(stack), f"/aws/containerinsights/{stack}/performance"):
            existing = logs.describe_log_groups(logGroupNamePrefix=group)["logGroups"]
            if group not in keep and any(entry["logGroupName"] == group for entry in existing):
                logs.delete_log_group(logGroupName=group)


def unprotect_balancer(aws: Aws, outputs: Mapping[str, Any]) -> None:
    off = [{"Key": "deletion_protection.enabled", "Value": "false"}]
    aws.client("elbv2").modify_load_balancer_attributes(LoadBalancerArn=outputs["arn"], Attributes=off)


@contextmanager
def session_for(cluster: Cluster) -> Iterator[Aws]:
    from kube_ha.operations.clouds.aws.cluster import open_session  # noqa: PLC0415 - slow, and rarely needed
    from kube_ha.operations.clouds.aws.session import explain_errors  # noqa: PLC0415 - as above

    with explain_errors(cluster.provider.get("profile")):
        yield open_session(cluster)


def unlock_removed_balancers(cluster: Cluster) -> None:
    """Turn off the deletion protection of the load balancers that this update deletes or replaces."""
    balancers = [resource for resource in cluster.resources if resource["type"] == BALANCER]
    for resource in removed_balancers(cluster.settings, cluster.name, balancers):
        if not resource["outputs"].get("enableDeletionProtection"):
            continue
        try:
            with session_for(cluster) as aws:
                unprotect_balancer(aws, resource["outputs"])
        except (RefusedError, ModuleNotFoundError) as error:
            warn(f"could not turn off the deletion protection of load balancer {resource_name(resource)}: {error}")


def remove_old_logs(cluster: Cluster, account: str, *, has_metrics: bool) -> None:
    """Delete the log groups that a deleted EKS cluster left under the names that the new cluster needs."""
    keep = [resource["outputs"]["name"] for resource in cluster.resources if resource["type"] == LOGS]
    if not has_metrics:
        keep.append(f"/aws/containerinsights/{cluster.name}/performance")
    try:
        with session_for(cluster) as aws:
            if aws.identity().account != account:
                raise RefusedError(f"the AWS SDK's credentials are not for the provider's account {account}")
            remove_logs(aws.client, cluster.name, keep)
    except (RefusedError, ModuleNotFoundError) as error:
        warn(f"could not check for an old log group {log_group(cluster.name)}: {error}")
