"""Finds and deletes a cluster's leftover AWS resources, which the Pulumi state does not track.

These are EKS log groups, and the volumes, load balancers and security groups of workloads.
"""

from collections.abc import Iterator, Sequence
from typing import Any, Final

from kube_ha.cli.clouds.aws.restored_volumes import claim_of
from kube_ha.components.aws.policies import CLUSTER_TAG, OWNED, kubernetes_tag
from kube_ha.operations.base.refused import RefusedError
from kube_ha.operations.base.stack_state import Resource
from kube_ha.operations.clouds.aws.obstacles import LOGS, log_group, remove_logs
from kube_ha.operations.clouds.aws.session import Aws, explain_errors
from kube_ha.policy.clusters import EKS

__all__ = ["LOGS", "log_group", "remove_logs"]

BALANCERS: Final = "elasticloadbalancing:loadbalancer"

EC2_RESOURCES: Final = (
    ("describe_volumes", "Volumes[?State != 'deleting'].VolumeId"),
    ("describe_instances", "Reservations[].Instances[] | [?State.Name != 'terminated'].InstanceId"),
    ("describe_network_interfaces", "NetworkInterfaces[].NetworkInterfaceId"),
    ("describe_vpcs", "Vpcs[].VpcId"),
)
"""EC2 operations, with the JMESPath of the IDs in their responses. A VPC outlives its gateways and load balancers."""


def sweep(aws: Aws, stack: str, resources: Sequence[Resource]) -> Iterator[str]:
    """Clean up after a deleted EKS cluster: delete its log groups, and yield a message for the data that remains.

    Raises:
        RefusedError: An AWS request failed.
    """
    if any(resource["type"] == EKS for resource in resources):
        return
    with explain_errors(aws.profile):
        owned = [resource["outputs"]["name"] for resource in resources if resource["type"] == LOGS]
        remove_logs(aws.client, stack, keep=owned)
        yield from describe_container_logs(aws, stack, owned)
        yield from describe_volumes(aws, stack)


def pod_volumes(aws: Aws, stack: str) -> Iterator[str]:
    with explain_errors(aws.profile):
        yield from describe_volumes(aws, stack)


def container_logs(aws: Aws, stack: str) -> list[str]:
    prefix = f"/aws/containerinsights/{stack}/"
    groups = aws.list_all("logs", "describe_log_groups", "logGroups", logGroupNamePrefix=prefix)
    return [group["logGroupName"] for group in groups]


def workload_volumes(aws: Aws, stack: str) -> list[Any]:
    filters = [{"Name": "tag-key", "Values": [kubernetes_tag(stack)]}]
    return aws.list_all("ec2", "describe_volumes", "Volumes", Filters=filters)


def delete_workload_data(aws: Aws, stack: str) -> None:
    with explain_errors(aws.profile):
        for volume in workload_volumes(aws, stack):
            if volume["State"] == "available":
                aws.client("ec2").delete_volume(VolumeId=volume["VolumeId"])
        for name in container_logs(aws, stack):
            aws.client("logs").delete_log_group(logGroupName=name)


def find_tagged(aws: Aws, stack: str) -> Iterator[str]:
    """Yield the IDs of the EC2 resources that have the tag of the stack or of its Kubernetes cluster."""
    tags = ({"Name": f"tag:{CLUSTER_TAG}", "Values": [stack]}, {"Name": "tag-key", "Values": [kubernetes_tag(stack)]})
    with explain_errors(aws.profile):
        ec2 = aws.client("ec2")
        for operation, path in EC2_RESOURCES:
            pages = (ec2.get_paginator(operation).paginate(Filters=[tag]) for tag in tags)
            yield from sorted({identity for found in pages for identity in found.search(path)})
        addresses = ec2.describe_addresses(Filters=[tags[0]])["Addresses"]
        yield from (address["AllocationId"] for address in addresses)


def describe_container_logs(aws: Aws, stack: str, owned: Sequence[str]) -> Iterator[str]:
    """Yield a message for each log group that the CloudWatch add-on created for the logs of containers and nodes."""
    for name in container_logs(aws, stack):
        if name not in owned:
            yield (
                f"log group {name}: delete it with `aws logs delete-log-group --region {aws.region} --log-group-name"
                f" {name}`"
            )


def describe_volumes(aws: Aws, stack: str) -> Iterator[str]:
    """Yield a message for each EBS volume of the cluster's PersistentVolumes. Each message shows a delete command.

    Deleting a cluster does not delete these volumes.
    """
    for volume in workload_volumes(aws, stack):
        name, claim = volume["VolumeId"], claim_of(volume)
        yield (
            f"volume {name} of PersistentVolumeClaim {claim}: delete it with `aws ec2 delete-volume --region"
            f" {aws.region} --volume-id {name}`"
        )


def check_balancers(aws: Aws, stack: str) -> None:
    """Raise `RefusedError` if Services or Ingresses still have load balancers, which block the deletion of the VPC."""
    tagged = aws.client("resourcegroupstaggingapi").get_paginator("get_resources")
    arns = [
        resource["ResourceARN"]
        for key, value in ((kubernetes_tag(stack), OWNED), ("elbv2.k8s.aws/cluster", stack))
        for page in tagged.paginate(TagFilters=[{"Key": key, "Values": [value]}], ResourceTypeFilters=[BALANCERS])
        for resource in page["ResourceTagMappingList"]
    ]
    if arns:
        raise RefusedError(
            f"nothing was deleted, because cluster {stack} still has load balancers in its VPC"
            f" ({', '.join(arns)}). Delete their Services and Ingresses first. If the cluster no longer"
            " exists, delete the load balancers in AWS"
        )


def remove_security_groups(aws: Aws, stack: str) -> None:
    """Delete the leftover security groups of Service load balancers, which block the deletion of the VPC.

    The groups remain when a user deletes such a load balancer by hand.

    Do not call this function for EKS. The EKS cluster's own security group has the same tag and would be deleted too.
    """
    ec2 = aws.client("ec2")
    filters = [{"Name": f"tag:{kubernetes_tag(stack)}", "Values": [OWNED]}]
    for group in ec2.describe_security_groups(Filters=filters)["SecurityGroups"]:
        ec2.delete_security_group(GroupId=group["GroupId"])
