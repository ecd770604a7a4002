"""Tests that resources left by a destroyed cluster do not block a new cluster with the same name."""

from collections.abc import Iterator
from typing import Any

import pytest
from botocore.exceptions import ClientError

from kube_ha.cli.clouds.aws import leftovers
from kube_ha.operations.base.refused import RefusedError
from kube_ha.operations.clouds.aws.session import Aws
from kube_ha.policy.clusters import EKS
from tests.support.cli.aws.fixtures import new_balancer, tagged
from tests.support.cli.engines import resource

STACK = "small-eks"
GROUP = f"/aws/eks/{STACK}/cluster"


@pytest.fixture
def logs(aws: Aws) -> Iterator[Any]:
    """Yield a CloudWatch Logs client with a log group that EKS recreated after the stack deleted it."""
    client = aws.client("logs")
    client.create_log_group(logGroupName=GROUP)
    yield client
    if groups(client):
        client.delete_log_group(logGroupName=GROUP)


def groups(logs: Any) -> list[str]:
    return [group["logGroupName"] for group in logs.describe_log_groups(logGroupNamePrefix=GROUP)["logGroups"]]


def test_log_group_of_a_destroyed_cluster_is_deleted(aws: Aws, logs: Any) -> None:
    with pytest.raises(ClientError, match="ResourceAlreadyExists"):
        logs.create_log_group(logGroupName=GROUP)
    assert not list(leftovers.sweep(aws, STACK, []))
    assert not groups(logs)
    assert not list(leftovers.sweep(aws, STACK, []))


@pytest.mark.parametrize(
    "kept", [resource(EKS, STACK, name=STACK), resource(leftovers.LOGS, STACK, name=GROUP)], ids=["cluster", "logs"]
)
def test_log_group_is_kept_while_the_stack_has_it_or_the_cluster(aws: Aws, logs: Any, kept: dict[str, Any]) -> None:
    assert not list(leftovers.sweep(aws, STACK, [kept]))
    assert groups(logs) == [GROUP]


def test_log_group_of_a_cluster_outside_the_stack_is_kept(aws: Aws, logs: Any) -> None:
    eks = aws.client("eks")
    role = "arn:aws:iam::123456789012:role/eks"
    eks.create_cluster(name=STACK, roleArn=role, resourcesVpcConfig={"subnetIds": ["subnet-1", "subnet-2"]})
    try:
        assert not list(leftovers.sweep(aws, STACK, []))
        assert groups(logs) == [GROUP]
    finally:
        eks.delete_cluster(name=STACK)


def test_pod_volumes_are_listed_with_delete_commands(aws: Aws) -> None:
    ec2 = aws.client("ec2")
    tags = {
        f"kubernetes.io/cluster/{STACK}": "owned",
        "kubernetes.io/created-for/pvc/namespace": "shop",
        "kubernetes.io/created-for/pvc/name": "data-0",
    }
    volume_id = ec2.create_volume(AvailabilityZone="eu-west-1a", Size=1, **tagged("volume", tags))["VolumeId"]
    try:
        (line,) = leftovers.sweep(aws, STACK, [])
        assert list(leftovers.pod_volumes(aws, STACK)) == [line]
    finally:
        ec2.delete_volume(VolumeId=volume_id)
    assert line == (
        f"volume {volume_id} of PersistentVolumeClaim shop/data-0: delete it with"
        f" `aws ec2 delete-volume --region eu-west-1 --volume-id {volume_id}`"
    )


@pytest.mark.parametrize("tag", [(f"kubernetes.io/cluster/{STACK}", "owned"), ("elbv2.k8s.aws/cluster", STACK)])
def test_destroy_is_refused_while_service_load_balancers_exist(aws: Aws, tag: tuple[str, str]) -> None:
    arn = new_balancer(aws, "shop", dict([tag]))
    with pytest.raises(RefusedError, match=r"load balancers in its VPC \(arn:\S+shop\S+\)\. Delete their Services"):
        leftovers.check_balancers(aws, STACK)
    aws.client("elbv2").delete_load_balancer(LoadBalancerArn=arn)
    leftovers.check_balancers(aws, STACK)
