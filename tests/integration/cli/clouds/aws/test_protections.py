"""Tests that `kube-ha down` disables deletion protection on AWS and lists the retained resources."""

import pytest

from kube_ha.cli.clouds.aws import protections
from kube_ha.operations.base.refused import RefusedError
from kube_ha.operations.clouds.aws.session import Aws
from tests.support.cli.aws.fixtures import new_balancer, new_subnet, tagged
from tests.support.cli.engines import resource


def test_load_balancer_protection_is_disabled_and_a_missing_one_is_ignored(aws: Aws) -> None:
    elb, arn = aws.client("elbv2"), new_balancer(aws, "guarded", {"team": "platform"})
    enabled = [{"Key": "deletion_protection.enabled", "Value": "true"}]
    elb.modify_load_balancer_attributes(LoadBalancerArn=arn, Attributes=enabled)
    stack = [resource("aws:ec2/vpc:Vpc", "prod-aws"), resource("aws:lb/loadBalancer:LoadBalancer", "prod-aws", arn=arn)]
    protections.disable(aws, stack)
    attributes = elb.describe_load_balancer_attributes(LoadBalancerArn=arn)["Attributes"]
    assert {"Key": "deletion_protection.enabled", "Value": "false"} in attributes
    elb.delete_load_balancer(LoadBalancerArn=arn)
    protections.disable(aws, stack)


def test_lifecycle_hook_is_deleted_and_a_missing_one_is_ignored(aws: Aws) -> None:
    scaling, subnet = aws.client("autoscaling"), new_subnet(aws)["SubnetId"]
    scaling.create_launch_configuration(LaunchConfigurationName="l", ImageId="ami-1", InstanceType="t3.small")
    group = {"AutoScalingGroupName": "master-1"}
    scaling.create_auto_scaling_group(
        **group, MinSize=0, MaxSize=0, LaunchConfigurationName="l", VPCZoneIdentifier=subnet
    )
    transition = "autoscaling:EC2_INSTANCE_TERMINATING"
    scaling.put_lifecycle_hook(**group, LifecycleHookName="leave", LifecycleTransition=transition)
    stack = [
        resource(
            "aws:autoscaling/lifecycleHook:LifecycleHook", "prod-aws", name="leave", autoscalingGroupName="master-1"
        )
    ]
    for _ in range(2):
        protections.disable(aws, stack)
        assert scaling.describe_lifecycle_hooks(**group)["LifecycleHooks"] == []


def test_retained_resources_are_listed_with_delete_commands() -> None:
    stack = [
        resource("aws:s3/bucket:Bucket", "prod-aws", kept=True, bucket="prod-aws-1a2b", region="eu-west-1"),
        resource("aws:kms/key:Key", "prod-aws", kept=True, keyId="k-1"),
        resource("aws:s3/bucketPolicy:BucketPolicy", "prod-aws", kept=True),
        resource("aws:kms/key:Key", "prod-aws", keyId="goes-with-the-stack"),
    ]
    bucket, key = protections.describe_retained("eu-west-1", stack)
    assert bucket.startswith("bucket prod-aws-1a2b: to delete it, first empty it at https://")
    assert "then run `aws s3 rb s3://prod-aws-1a2b`. Locked snapshots cannot be deleted" in bucket
    assert "`aws kms schedule-key-deletion --region eu-west-1 --key-id k-1`" in key


@pytest.mark.parametrize("plane", ["self-managed", "managed"])
def test_service_load_balancers_must_be_deleted_first(aws: Aws, plane: str) -> None:
    ec2, elb = aws.client("ec2"), aws.client("elbv2")
    vpc, tags = new_subnet(aws)["VpcId"], {"kubernetes.io/cluster/prod-aws": "owned"}
    group = ec2.create_security_group(GroupName=plane, Description="d", VpcId=vpc, **tagged("security-group", tags))
    arn = new_balancer(aws, "shop", tags)
    stack = [{**resource("kube-ha:aws:ControlPlane", "prod-aws"), "inputs": {"controlPlane": plane}}]
    with pytest.raises(RefusedError, match="Delete their Services"):
        protections.disable(aws, stack)
    elb.delete_load_balancer(LoadBalancerArn=arn)
    protections.disable(aws, stack)
    remaining = [security_group["GroupId"] for security_group in ec2.describe_security_groups()["SecurityGroups"]]
    assert (group["GroupId"] in remaining) is (plane == "managed"), "EKS deletes its own security group"
    if plane == "managed":
        ec2.delete_security_group(GroupId=group["GroupId"])
