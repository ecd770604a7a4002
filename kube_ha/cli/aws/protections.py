"""Turns off AWS deletion protections, and lists the resources that are kept after a stack is destroyed."""

from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any, Final

from botocore.exceptions import ClientError

from kube_ha.cli.aws.leftovers import check_balancers, remove_security_groups
from kube_ha.cli.aws.session import Aws, explain_errors
from kube_ha.cli.stack_state import Resource, resource_name
from kube_ha.components.registry import Management

CONTROL_PLANE: Final = "kube-ha:aws:ControlPlane"
NOT_FOUND_CODES: Final = frozenset({"LoadBalancerNotFound", "ResourceNotFoundException"})


def disable(aws: Aws, resources: Sequence[Resource]) -> None:
    """Turn off every protection that would block the stack's deletion. Raise `RefusedError` on failure."""
    for resource in resources:
        if resource["type"] == CONTROL_PLANE:
            stack = resource_name(resource)
            with explain_errors(aws.profile):
                check_balancers(aws, stack)
                if resource["inputs"]["controlPlane"] == Management.SELF_MANAGED:
                    remove_security_groups(aws, stack)
    for resource in resources:
        if (unlock := UNLOCKERS.get(resource["type"])) is None:
            continue
        with explain_errors(aws.profile):
            try:
                unlock(aws, resource["outputs"])
            except ClientError as error:
                # An earlier run may already have deleted the resource.
                if error.response.get("Error", {}).get("Code") not in NOT_FOUND_CODES:
                    raise


def unprotect_balancer(aws: Aws, outputs: Mapping[str, Any]) -> None:
    off = [{"Key": "deletion_protection.enabled", "Value": "false"}]
    aws.client("elbv2").modify_load_balancer_attributes(LoadBalancerArn=outputs["arn"], Attributes=off)


def delete_lifecycle_hook(aws: Aws, outputs: Mapping[str, Any]) -> None:
    """Delete an Auto Scaling lifecycle hook, so that instances terminate without waiting.

    The hook gives an instance time to leave the cluster cleanly, which is not needed when the whole stack is destroyed.
    """
    try:
        aws.client("autoscaling").delete_lifecycle_hook(
            AutoScalingGroupName=outputs["autoscalingGroupName"], LifecycleHookName=outputs["name"]
        )
    except ClientError as error:
        # Auto Scaling uses this code for every invalid request, including a missing group or hook.
        if error.response.get("Error", {}).get("Code") != "ValidationError":
            raise


def unprotect_cluster(aws: Aws, outputs: Mapping[str, Any]) -> None:
    if not outputs.get("deletionProtection"):
        return
    eks = aws.client("eks")
    if eks.describe_cluster(name=outputs["name"])["cluster"].get("deletionProtection"):
        eks.update_cluster_config(name=outputs["name"], deletionProtection=False)
        eks.get_waiter("cluster_active").wait(name=outputs["name"])


UNLOCKERS: Final[Mapping[str, Callable[[Aws, Mapping[str, Any]], None]]] = {
    "aws:autoscaling/lifecycleHook:LifecycleHook": delete_lifecycle_hook,
    "aws:lb/loadBalancer:LoadBalancer": unprotect_balancer,
    "aws:eks/cluster:Cluster": unprotect_cluster,
}

KEPT: Final = {
    "aws:s3/bucket:Bucket": (
        "bucket {bucket}: to delete it, first empty it at"
        " https://{region}.console.aws.amazon.com/s3/bucket/{bucket}/empty and then run `aws s3 rb"
        " s3://{bucket}`. Locked snapshots cannot be deleted until their retention period ends"
    ),
    "aws:kms/key:Key": (
        "KMS key {keyId}: delete it with `aws kms schedule-key-deletion --region {region} --key-id {keyId}`."
        " Deleting the key makes the cluster's snapshots unreadable"
    ),
    "aws:backup/vault:Vault": (
        "backup vault {name}: after its backups have expired, delete it with `aws backup delete-backup-vault"
        " --region {region} --backup-vault-name {name}`"
    ),
}


def describe_retained(region: str, resources: Sequence[Resource]) -> Iterator[str]:
    for resource in resources:
        if resource.get("retainOnDelete") and resource["type"] in KEPT:
            yield KEPT[resource["type"]].format(**{"region": region, **resource["outputs"]})
