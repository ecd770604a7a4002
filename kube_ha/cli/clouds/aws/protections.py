"""Turns off AWS deletion protections, and lists the resources that are kept after a stack is destroyed."""

from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any, Final

from botocore.exceptions import ClientError

from kube_ha.cli.clouds.aws import restored_volumes
from kube_ha.cli.clouds.aws.leftovers import check_balancers, remove_security_groups
from kube_ha.components.aws.policies import VOLUME_TAG
from kube_ha.operations.base.refused import RefusedError
from kube_ha.operations.base.stack_state import Resource, resource_name
from kube_ha.operations.clouds.aws.obstacles import unprotect_balancer
from kube_ha.operations.clouds.aws.session import Aws, explain_errors
from kube_ha.platforms.registry import Management

CONTROL_PLANE: Final = "kube-ha:aws:ControlPlane"
KEY: Final = "aws:kms/key:Key"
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


def check_keys(aws: Aws, stack: str, resources: Sequence[Resource]) -> Iterator[str]:
    """Yield a warning for each KMS key of the stack that still encrypts the volumes of pods.

    Raises:
        RefusedError: The key would be deleted with the stack, although another cluster's volumes need it.
    """
    for key in (resource for resource in resources if resource["type"] == KEY):
        key_id, is_kept = key["outputs"]["keyId"], key.get("retainOnDelete")
        volumes = restored_volumes.under_key(aws, key_id)
        foreign = [volume for volume in volumes if restored_volumes.tags_of(volume)[VOLUME_TAG] != stack]
        if foreign and not is_kept:
            raise RefusedError(
                f"nothing was deleted, because destroying stack {stack} deletes the KMS key {key_id}, which encrypts"
                f" volumes of another cluster: {', '.join(map(restored_volumes.describe, foreign))}. Move their data to"
                " new claims, and delete these volumes first"
            )
        if volumes:
            names = ", ".join(map(restored_volumes.describe, volumes))
            yield (
                f"do not delete the KMS key {key_id} while you need these volumes: {names}"
                if is_kept
                else f"the KMS key {key_id} is scheduled for deletion, which makes these volumes unreadable: {names}."
                f" To keep them, run `aws kms cancel-key-deletion --region {aws.region} --key-id {key_id}`, and then"
                " `aws kms enable-key` with the same options"
            )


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
    KEY: (
        "KMS key {keyId}: delete it with `aws kms schedule-key-deletion --region {region} --key-id {keyId}`."
        " Deleting the key makes the cluster's snapshots and volumes unreadable"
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
