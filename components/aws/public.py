"""Public Pulumi components for AWS."""

from typing import Unpack

import pulumi

from kube_ha.components.arguments import AwsSelfManagedControlPlaneArgs, EksControlPlaneArgs
from kube_ha.components.typed import TypedComponent
from kube_ha.platforms.registry import Cloud, Management


class SelfManagedControlPlane(TypedComponent):
    """A Kubernetes control plane and etcd on EC2 across availability zones, behind a Network Load Balancer."""

    _resource_type = "kube-ha:index:AwsSelfManagedControlPlane"
    _platform = Cloud.AWS, Management.SELF_MANAGED
    _arguments = AwsSelfManagedControlPlaneArgs

    cluster_name: pulumi.Output[str]
    """Name of the cluster, and value of the `kube-ha:cluster` tag on its resources."""
    vpc_id: pulumi.Output[str]
    """ID of the cluster's VPC."""
    private_subnet_ids: pulumi.Output[dict[str, str]]
    """Map from zone to the ID of the machines' private subnet."""
    public_subnet_ids: pulumi.Output[dict[str, str]]
    """Map from zone to the ID of the public subnet."""
    control_plane_security_group_id: pulumi.Output[str]
    """ID of the control plane nodes' security group."""
    etcd_security_group_id: pulumi.Output[str]
    """ID of the etcd members' security group. With stacked etcd it is the control plane nodes' group."""
    worker_security_group_id: pulumi.Output[str]
    """ID of the workers' security group."""
    load_balancer_security_group_id: pulumi.Output[str]
    """ID of the API load balancer's security group; empty without a load balancer."""
    control_plane_role_arn: pulumi.Output[str]
    """ARN of the control plane nodes' IAM role."""
    control_plane_role_name: pulumi.Output[str]
    """Name of the control plane nodes' IAM role, for attaching policies."""
    worker_role_arn: pulumi.Output[str]
    """ARN of the workers' IAM role."""
    worker_role_name: pulumi.Output[str]
    """Name of the workers' IAM role, for attaching policies."""
    kms_key_arn: pulumi.Output[str]
    """ARN of the KMS key that encrypts volumes, secrets and snapshots."""
    role_policies: pulumi.Output[dict[str, str]]
    """The IAM policy that each machine role needs, as JSON. The keys are `controlPlane`, `etcd` and `workers`."""
    bucket_name: pulumi.Output[str]
    """Name of the S3 bucket that stores etcd snapshots."""
    load_balancer_arn: pulumi.Output[str]
    """ARN of the private API load balancer; empty without a load balancer."""
    load_balancer_dns_name: pulumi.Output[str]
    """DNS name of the private API load balancer; empty without a load balancer."""
    alarm_topic_arn: pulumi.Output[str]
    """ARN of the SNS topic that receives the cluster's alarms."""

    def __init__(
        self, name: str, *, opts: pulumi.ResourceOptions | None = None, **args: Unpack[AwsSelfManagedControlPlaneArgs]
    ) -> None:
        self._construct(name, args, opts)


class EksControlPlane(TypedComponent):
    """An Amazon EKS cluster with nodes across availability zones, backups and alarms."""

    _resource_type = "kube-ha:index:EksControlPlane"
    _platform = Cloud.AWS, Management.MANAGED
    _arguments = EksControlPlaneArgs

    cluster_name: pulumi.Output[str]
    """Name of the EKS cluster."""
    cluster_arn: pulumi.Output[str]
    """ARN of the EKS cluster."""
    vpc_id: pulumi.Output[str]
    """ID of the cluster's VPC."""
    private_subnet_ids: pulumi.Output[dict[str, str]]
    """Map from zone to the ID of the nodes' private subnet."""
    control_plane_security_group_id: pulumi.Output[str]
    """ID of the security group that admits clients to the private API endpoint."""
    worker_security_group_id: pulumi.Output[str]
    """ID of the cluster security group, which EKS attaches to all nodes."""
    worker_role_arn: pulumi.Output[str]
    """ARN of the nodes' IAM role."""
    worker_role_name: pulumi.Output[str]
    """Name of the nodes' IAM role, for attaching policies."""
    kms_key_arn: pulumi.Output[str]
    """ARN of the KMS key that encrypts Secrets, volumes, logs and backups."""
    alarm_topic_arn: pulumi.Output[str]
    """ARN of the SNS topic that receives the cluster's alarms."""

    def __init__(
        self, name: str, *, opts: pulumi.ResourceOptions | None = None, **args: Unpack[EksControlPlaneArgs]
    ) -> None:
        self._construct(name, args, opts)
