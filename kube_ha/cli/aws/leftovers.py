"""A cluster's leftovers in an account, unknown to any state: EKS' logs, and its workloads' resources."""

from collections.abc import Callable, Iterator, Sequence
from typing import Any, Final

from kube_ha.cli.aws.session import Aws, explained
from kube_ha.cli.deletion import Resource
from kube_ha.cli.refused import RefusedError
from kube_ha.components.aws.policies import OWNED, kubernetes_tag
from kube_ha.policy.clusters import EKS

LOGS: Final = "aws:cloudwatch/logGroup:LogGroup"

BALANCERS: Final = "elasticloadbalancing:loadbalancer"


def sweep(aws: Aws, stack: str, resources: Sequence[Resource]) -> Iterator[str]:
    """Remove the logs of a cluster that is gone, and name the volumes of its pods. Raises `RefusedError`."""
    if any(one["type"] == EKS for one in resources):
        return
    with explained(aws.profile):
        if not any(one["type"] == LOGS and one["outputs"]["name"] == log_group(stack) for one in resources):
            remove_logs(aws.client, stack)
        yield from volumes(aws, stack)


def of_pods(aws: Aws, stack: str) -> Iterator[str]:
    """The volumes of a self-managed cluster's pods. Raises `RefusedError`."""
    with explained(aws.profile):
        yield from volumes(aws, stack)


def log_group(stack: str) -> str:
    """EKS' log group of a control plane."""
    return f"/aws/eks/{stack}/cluster"


def remove_logs(client: Callable[[str], Any], stack: str) -> None:
    """EKS writes for some minutes after a cluster's end, and so makes again the log group that went with it. The next
    `up` would fail on that."""
    eks, logs, group = client("eks"), client("logs"), log_group(stack)
    try:
        eks.describe_cluster(name=stack)
    except eks.exceptions.ResourceNotFoundException:
        if any(one["logGroupName"] == group for one in logs.describe_log_groups(logGroupNamePrefix=group)["logGroups"]):
            logs.delete_log_group(logGroupName=group)


def volumes(aws: Aws, stack: str) -> Iterator[str]:
    """Those of pods, which their cluster's end does not remove."""
    filters = [{"Name": "tag-key", "Values": [kubernetes_tag(stack)]}]
    for volume in aws.listed("ec2", "describe_volumes", "Volumes", Filters=filters):
        tags = {tag["Key"]: tag["Value"] for tag in volume["Tags"]}
        claim = "/".join(tags.get(f"kubernetes.io/created-for/pvc/{part}", "?") for part in ("namespace", "name"))
        name = volume["VolumeId"]
        yield f"volume {name} of claim {claim}: `aws ec2 delete-volume --region {aws.region} --volume-id {name}`"


def check_balancers(aws: Aws, stack: str) -> None:
    """Load balancers that Services have stand in the stack's network, which cannot go before them.

    Raises:
        RefusedError: there are some; says how they go.
    """
    tagged = aws.client("resourcegroupstaggingapi").get_paginator("get_resources")
    found = [
        one["ResourceARN"]
        for key, value in ((kubernetes_tag(stack), OWNED), ("elbv2.k8s.aws/cluster", stack))
        for page in tagged.paginate(TagFilters=[{"Key": key, "Values": [value]}], ResourceTypeFilters=[BALANCERS])
        for one in page["ResourceTagMappingList"]
    ]
    if found:
        raise RefusedError(
            f"nothing was deleted: load balancers of workloads of {stack} stand in its network ({', '.join(found)});"
            " delete the Services and Ingresses that have them first, or the load balancers where the cluster is gone"
        )


def remove_groups(aws: Aws, stack: str) -> None:
    """Remove the security groups of load balancers that somebody deleted after the cluster's end: the network cannot go
    before them. On EKS one with this mark is the cluster's own."""
    ec2 = aws.client("ec2")
    marked = [{"Name": f"tag:{kubernetes_tag(stack)}", "Values": [OWNED]}]
    for group in ec2.describe_security_groups(Filters=marked)["SecurityGroups"]:
        ec2.delete_security_group(GroupId=group["GroupId"])
