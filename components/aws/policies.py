"""IAM policy documents for each kind of machine. Makes no API calls, and accepts ARNs that are not known yet.

A statement uses the resource `*` only if AWS cannot limit the action to specific resources. This applies to the actions
in `READ_ONLY` and `SESSION_MANAGER`, and to publishing metrics, which is limited by namespace instead. In a KMS key
policy, `*` means the key itself.
"""

import json
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

from kube_ha.control_plane import recovery
from kube_ha.platforms import aws_tags

Statement = dict[str, Any]
Text = Any
"""A string or a Pulumi output of a string."""

OWN_GROUP: Final = (
    "autoscaling:DescribeAutoScalingGroups",
    "autoscaling:DescribeAutoScalingInstances",
    "autoscaling:DescribeLifecycleHooks",
)
OWN_VOLUME: Final = ("ec2:DescribeNetworkInterfaces", "ec2:DescribeVolumes")
OWN_IMAGE: Final = ("ec2:DescribeImages",)
ROUTES: Final = ("ec2:DescribeNetworkInterfaces", "ec2:DescribeRouteTables")
INSTANCES: Final = ("ec2:DescribeAvailabilityZones", "ec2:DescribeInstanceTopology", "ec2:DescribeInstances")
"""Actions that the cloud controller manager needs to match Nodes to instances."""
VOLUMES: Final = (
    "ec2:DescribeAvailabilityZones",
    "ec2:DescribeInstances",
    "ec2:DescribeInstanceTypes",
    "ec2:DescribeVolumes",
    "ec2:DescribeVolumesModifications",
)
"""Actions that the EBS CSI driver needs to create and attach persistent volumes."""
BALANCERS: Final = (
    # Elastic Load Balancing calls the first four actions as the caller when it creates an account's first balancer.
    "ec2:DescribeAccountAttributes",
    "ec2:DescribeAddresses",
    "ec2:DescribeInternetGateways",
    "ec2:DescribeVpcs",
    "ec2:DescribeRouteTables",
    "ec2:DescribeSecurityGroups",
    "ec2:DescribeSubnets",
    "elasticloadbalancing:DescribeListeners",
    "elasticloadbalancing:DescribeLoadBalancerAttributes",
    "elasticloadbalancing:DescribeLoadBalancers",
    "elasticloadbalancing:DescribeTargetGroupAttributes",
    "elasticloadbalancing:DescribeTargetGroups",
    "elasticloadbalancing:DescribeTargetHealth",
)
"""Read-only IAM actions that the cloud controller manager needs to create load balancers for Services."""
SCALING: Final = (
    "autoscaling:DescribeLaunchConfigurations",
    "autoscaling:DescribeScalingActivities",
    "ec2:DescribeImages",
    "ec2:DescribeInstanceTypes",
    "ec2:DescribeLaunchTemplateVersions",
    "ec2:GetInstanceTypesFromInstanceRequirements",
)
"""Additional read-only IAM actions that control plane nodes need to run cluster-autoscaler."""
LOG_GROUPS: Final = ("logs:DescribeLogGroups",)
REGISTRY_LOGIN: Final = ("ecr:GetAuthorizationToken",)
READ_ONLY: Final = tuple(
    dict.fromkeys(
        (*OWN_GROUP, *OWN_VOLUME, *ROUTES, *INSTANCES, *VOLUMES, *BALANCERS, *SCALING, *LOG_GROUPS, *REGISTRY_LOGIN)
    )
)
"""Read-only actions that AWS cannot restrict by resource or condition."""

SESSION_MANAGER: Final = (
    "ssm:UpdateInstanceInformation",
    "ssmmessages:CreateControlChannel",
    "ssmmessages:CreateDataChannel",
    "ssmmessages:OpenControlChannel",
    "ssmmessages:OpenDataChannel",
)

COPIED_RECOVERY_KEYS: Final = recovery.COPIED

OWNED: Final = "owned"
METRICS_NAMESPACE: Final = "kube-ha"
CLUSTER_TAG: Final = aws_tags.CLUSTER_TAG
MACHINE_TAG: Final = "kube-ha:machine"
VOLUME_TAG: Final = "ebs.csi.aws.com/cluster-name"
"""Key of the tag that the EBS CSI driver sets on its volumes. The tag's value is the cluster's name."""
PODS_TAG: Final = "kube-ha:pods"
"""Key of the tag that marks the cluster's private route tables. Machines add routes for pod traffic to these tables."""
ROLE_TAG: Final = aws_tags.ROLE_TAG
UID_TAG: Final = "kube-ha:uid"
WORKER: Final = "worker"
"""Value of the `kube-ha:role` tag on the workers' Auto Scaling groups.

Worker instances must not have this tag. kube-ha treats every instance with a `kube-ha:role` tag as part of the control
plane.
"""


@dataclass(frozen=True, kw_only=True)
class MachineAccess:
    """Resources and capabilities that determine the IAM policy of one kind of machine."""

    partition: str
    region: str
    account: str
    cluster: str
    """Cluster name, which is the value of the `kube-ha:cluster` tag on the cluster's resources."""
    bucket_arn: Text
    key_arn: Text
    secret_arns: Sequence[Text]
    runs_etcd: bool
    """Whether the machine runs an etcd member, and so has a data volume and a reserved address."""
    runs_controllers: bool
    """Whether the machine runs the cluster's controllers, including the cloud controller manager."""
    creates_volumes: bool
    creates_load_balancers: bool
    scales_workers: bool
    route_table_arns: Sequence[Text]
    """ARNs of the VPC route tables in which the machine manages routes for pod traffic. May be empty."""
    worker_token_arn: Text | None
    """ARN of the secret to which the machine writes the workers' join token, or None."""
    worker_security_groups: Sequence[str] = ()
    """IDs of the user's additional security groups for workers."""
    registry_accounts: Sequence[str] = ()
    """Further accounts from whose ECR the machine may pull images."""

    def arn(self, service: str, resource: str) -> str:
        return f"arn:{self.partition}:{service}:{self.region}:{self.account}:{resource}"


def document(*statements: Statement) -> dict[str, Any]:
    return {"Version": "2012-10-17", "Statement": list(statements)}


class UnknownArn:
    """Placeholder for the ARN of a resource that does not exist yet."""

    def apply(self, change: Any) -> UnknownArn:
        return self


def to_preview_json(policy: Mapping[str, Any]) -> str:
    """Return an IAM policy as JSON, with a placeholder for each value that is not known yet.

    This JSON lets kube-ha's Pulumi policy pack check the IAM policy during a preview.
    """
    return json.dumps(policy, default=lambda _: "not known yet")


def allow(actions: Sequence[str], resources: Any, condition: Mapping[str, Any] | None = None) -> Statement:
    statement = {"Effect": "Allow", "Action": list(actions), "Resource": resources}
    return {**statement, "Condition": condition} if condition else statement


def trust_policy(service: str, *actions: str) -> str:
    action = list(actions) or "sts:AssumeRole"
    statement = {"Effect": "Allow", "Action": action, "Principal": {"Service": service}}
    return json.dumps(document(statement))


def flow_log_policy(group_arn: Text) -> dict[str, Any]:
    """Return the IAM policy that lets VPC Flow Logs write to a CloudWatch log group.

    The actions come from the VPC User Guide. `logs:CreateLogGroup` is omitted because the stack creates the log group.
    """
    actions = ["logs:CreateLogStream", "logs:DescribeLogStreams", "logs:PutLogEvents"]
    return document(allow(actions, [group_arn, group_arn.apply(lambda arn: f"{arn}:*")]), allow(LOG_GROUPS, "*"))


def machine_policy(access: MachineAccess) -> dict[str, Any]:
    statements = (
        *bucket_statements(access),
        *secret_statements(access),
        *key_statements(access),
        *own_group(access),
        *(own_volume(access) if access.runs_etcd else ()),
        *(pod_route_statements(access) if access.route_table_arns else ()),
        *((allow(INSTANCES, "*"),) if access.runs_controllers else ()),
        *(
            image_pull_statements(access.partition, access.account, *access.registry_accounts)
            if access.runs_controllers
            else ()
        ),
        *(persistent_volume_statements(access) if access.creates_volumes else ()),
        *(load_balancer_statements(access) if access.creates_load_balancers else ()),
        *(autoscaler_statements(access) if access.scales_workers else ()),
        allow(["cloudwatch:PutMetricData"], "*", {"StringEquals": {"cloudwatch:namespace": METRICS_NAMESPACE}}),
        allow(OWN_IMAGE, "*"),
        allow(SESSION_MANAGER, "*"),
    )
    return document(*merge_unrestricted(statements))


def merge_unrestricted(statements: Sequence[Statement]) -> list[Statement]:
    """Merge the statements without a resource or a condition. IAM limits a role's policies to 10,240 characters."""
    unrestricted = [entry for entry in statements if entry == allow(entry["Action"], "*")]
    actions = dict.fromkeys(action for entry in unrestricted for action in entry["Action"])
    return [*(entry for entry in statements if entry not in unrestricted), allow(list(actions), "*")]


def bucket_statements(access: MachineAccess) -> list[Statement]:
    """Return IAM statements for a machine's access to the cluster's S3 bucket.

    The machine may read the agent's code and other artifacts. It may read and write shared cluster state and snapshots.
    It may not bypass an S3 object lock.
    """

    def under(prefix: str) -> Text:
        return access.bucket_arn.apply(lambda arn: f"{arn}/{prefix}/*")

    write_actions = ["s3:AbortMultipartUpload", "s3:DeleteObject", "s3:PutObject", "s3:PutObjectRetention"]
    return [
        allow(["s3:ListBucket", "s3:ListBucketVersions"], access.bucket_arn),
        allow(["s3:GetObject"], [under("agent"), under("artifacts"), under("clusters")]),
        # Needed to read the original version of a snapshot that was overwritten.
        allow(["s3:GetObjectVersion"], under("clusters")),
        allow(write_actions, under("clusters")),
    ]


def image_pull_statements(partition: str, account: str, *others: str) -> list[Statement]:
    """Return IAM statements that let a kubelet pull images from the accounts' ECR repositories, in any region."""
    actions = ["ecr:BatchCheckLayerAvailability", "ecr:BatchGetImage", "ecr:GetDownloadUrlForLayer"]
    repositories = [f"arn:{partition}:ecr:*:{owner}:repository/*" for owner in dict.fromkeys((account, *others))]
    return [allow(REGISTRY_LOGIN, "*"), allow(actions, repositories if others else repositories[0])]


def secret_statements(access: MachineAccess) -> list[Statement]:
    token_arns = [] if access.worker_token_arn is None else [access.worker_token_arn]
    write_statements = [allow(["secretsmanager:PutSecretValue"], token_arns)] if token_arns else []
    return [allow(["secretsmanager:GetSecretValue"], [*access.secret_arns, *token_arns]), *write_statements]


def key_statements(access: MachineAccess) -> list[Statement]:
    """Return IAM statements for a machine's use of the stack's KMS key.

    The machine may encrypt data. It may decrypt only through S3 and Secrets Manager, never by calling KMS directly. The
    backup of the cluster's private keys needs a direct call, so machines cannot read that backup.
    """
    return [
        allow(["kms:GenerateDataKey"], access.key_arn),
        allow_decrypt_via("secretsmanager", access.region, access.key_arn),
        allow_decrypt_via("s3", access.region, access.key_arn),
    ]


def allow_decrypt_via(service: str, region: str, key_arn: Text, context: Mapping[str, Text] | None = None) -> Statement:
    conditions = {f"kms:EncryptionContext:{name}": value for name, value in (context or {}).items()}
    conditions["kms:ViaService"] = f"{service}.{region}.amazonaws.com"
    return allow(["kms:Decrypt"], key_arn, {"StringEquals": conditions})


def worker_policy(
    region: str, token_arn: Text, bucket_arn: Text, key_arn: Text, *extra_statements: Statement
) -> dict[str, Any]:
    """Return the IAM policy of a worker node. It allows reading the cluster's join token and downloading binaries.

    Keep this policy small, because any workload on the worker may be able to use the worker's IAM role.
    """
    return document(
        allow(["secretsmanager:GetSecretValue"], token_arn),
        allow_decrypt_via("secretsmanager", region, key_arn, {"SecretARN": token_arn}),
        allow(["s3:GetObject"], bucket_arn.apply(lambda arn: f"{arn}/artifacts/*")),
        # With an S3 Bucket Key, the encryption context is the bucket's ARN, not the object's.
        allow_decrypt_via("s3", region, key_arn, {"aws:s3:arn": bucket_arn}),
        *extra_statements,
    )


def allow_worker_lifecycle_hook(partition: str, region: str, account: str, cluster: str) -> Statement:
    groups = f"arn:{partition}:autoscaling:{region}:{account}:autoScalingGroup:*:autoScalingGroupName/*"
    return allow_on_worker_groups("autoscaling:CompleteLifecycleAction", groups, cluster)


def allow_on_worker_groups(action: str, groups: str, cluster: str) -> Statement:
    """Return an IAM statement that allows `action` only on the Auto Scaling groups of this cluster's workers."""
    tags = {CLUSTER_TAG: cluster, ROLE_TAG: WORKER}
    condition = {"StringEquals": {f"autoscaling:ResourceTag/{key}": value for key, value in tags.items()}}
    return allow([action], groups, condition)


def own_group(access: MachineAccess) -> list[Statement]:
    """Return the IAM statements that a machine needs for its own Auto Scaling group.

    The machine may find the group, terminate an instance so that AWS replaces it, and complete lifecycle hooks.
    """
    actions = [
        "autoscaling:CompleteLifecycleAction",
        "autoscaling:RecordLifecycleActionHeartbeat",
        "autoscaling:TerminateInstanceInAutoScalingGroup",
    ]
    groups = access.arn("autoscaling", "autoScalingGroup:*:autoScalingGroupName/*")
    condition = {"StringEquals": {f"autoscaling:ResourceTag/{CLUSTER_TAG}": access.cluster}}
    return [allow(OWN_GROUP, "*"), allow(actions, groups, condition)]


def autoscaler_statements(access: MachineAccess) -> list[Statement]:
    """Return the IAM statements that cluster-autoscaler needs, as listed in its README for AWS.

    The permission to terminate instances is omitted, because every control plane node already has it.
    """
    groups = access.arn("autoscaling", "autoScalingGroup:*:autoScalingGroupName/*")
    return [allow(SCALING, "*"), allow_on_worker_groups("autoscaling:SetDesiredCapacity", groups, access.cluster)]


def own_volume(access: MachineAccess) -> list[Statement]:
    """Return IAM statements that let an etcd machine attach its data volume and take its reserved IP address.

    The statements allow changes only to resources that have this cluster's tag.
    """
    instances, volumes = access.arn("ec2", "instance/*"), access.arn("ec2", "volume/*")
    interfaces = access.arn("ec2", "network-interface/*")
    return [
        allow(OWN_VOLUME, "*"),
        allow(["ec2:AttachVolume"], [instances, volumes], cluster_tag_condition(access)),
        allow(["ec2:AssignPrivateIpAddresses"], interfaces, cluster_tag_condition(access)),
    ]


def persistent_volume_statements(access: MachineAccess) -> list[Statement]:
    """Return the IAM statements that the EBS CSI driver needs to manage persistent volumes.

    The driver may create and change only volumes whose `ebs.csi.aws.com/cluster-name` tag names this cluster. etcd data
    volumes do not have that tag. No KMS statement is needed, because the key's own policy lets EBS use the key.
    """
    instances, volumes = access.arn("ec2", "instance/*"), access.arn("ec2", "volume/*")
    has_request_tag = {"StringEquals": {f"aws:RequestTag/{VOLUME_TAG}": access.cluster}}
    has_resource_tag = {"StringEquals": {f"aws:ResourceTag/{VOLUME_TAG}": access.cluster}}
    return [
        allow(VOLUMES, "*"),
        allow(["ec2:CreateVolume"], volumes, has_request_tag),
        allow(["ec2:CreateTags"], volumes, {"StringEquals": {"ec2:CreateAction": "CreateVolume"}}),
        allow(
            ["ec2:AttachVolume", "ec2:DeleteVolume", "ec2:DetachVolume", "ec2:ModifyVolume"], volumes, has_resource_tag
        ),
        allow(["ec2:AttachVolume", "ec2:DetachVolume"], instances, cluster_tag_condition(access)),
    ]


def kubernetes_tag(cluster: str) -> str:
    """Return the tag key `kubernetes.io/cluster/<cluster>`.

    Kubernetes sets this tag to `owned` on the AWS resources that it creates. An instance needs the tag to receive
    traffic from the load balancers of Services.
    """
    return f"kubernetes.io/cluster/{cluster}"


def load_balancer_statements(access: MachineAccess) -> list[Statement]:
    """Return IAM statements that let Kubernetes manage Network Load Balancers and security groups for Services.

    The statements allow changes only to resources with the tag `kubernetes.io/cluster/<name>`. The load balancer of the
    Kubernetes API does not have that tag.
    """
    tag = kubernetes_tag(access.cluster)
    has_request_tag = {"StringEquals": {f"aws:RequestTag/{tag}": OWNED}}
    has_resource_tag = {"StringEquals": {f"aws:ResourceTag/{tag}": OWNED}}
    groups, networks = access.arn("ec2", "security-group/*"), access.arn("ec2", "vpc/*")
    balancers, listeners, targets = (
        access.arn("elasticloadbalancing", f"{kind}/*") for kind in ("loadbalancer/net", "listener/net", "targetgroup")
    )

    def elb(*actions: str) -> list[str]:
        return [f"elasticloadbalancing:{action}" for action in actions]

    create_actions = {
        "elasticloadbalancing:CreateAction": ["CreateListener", "CreateLoadBalancer", "CreateTargetGroup"]
    }
    # AWS creates this service-linked role with an account's first load balancer.
    service = "elasticloadbalancing.amazonaws.com"
    linked_role = f"role/aws-service-role/{service}/AWSServiceRoleForElasticLoadBalancing"
    return [
        allow(BALANCERS, "*"),
        allow(["ec2:CreateSecurityGroup"], groups, has_request_tag),
        allow(["ec2:CreateSecurityGroup"], networks),
        allow(["ec2:CreateTags"], groups, {"StringEquals": {"ec2:CreateAction": "CreateSecurityGroup"}}),
        allow(
            ["ec2:AuthorizeSecurityGroupIngress", "ec2:DeleteSecurityGroup", "ec2:RevokeSecurityGroupIngress"],
            groups,
            has_resource_tag,
        ),
        allow(elb("CreateLoadBalancer", "CreateTargetGroup"), [balancers, targets], has_request_tag),
        allow(elb("AddTags"), [balancers, listeners, targets], {"StringEquals": create_actions}),
        allow(
            elb("CreateListener", "DeleteLoadBalancer", "ModifyLoadBalancerAttributes", "SetSecurityGroups"),
            balancers,
            has_resource_tag,
        ),
        allow(elb("DeleteListener", "ModifyListener"), listeners, has_resource_tag),
        allow(
            elb(
                "DeleteTargetGroup",
                "DeregisterTargets",
                "ModifyTargetGroup",
                "ModifyTargetGroupAttributes",
                "RegisterTargets",
            ),
            targets,
            has_resource_tag,
        ),
        allow(["iam:CreateServiceLinkedRole"], f"arn:{access.partition}:iam::{access.account}:{linked_role}"),
    ]


def pod_route_statements(access: MachineAccess) -> list[Statement]:
    """Return IAM statements that let a machine manage the VPC routes to pod address ranges.

    The statements also allow changing a node's network interface, so that the interface accepts traffic for pods.
    """
    # IAM may also evaluate a change of an interface against its instance and its security groups.
    interfaces = [access.arn("ec2", f"{kind}/*") for kind in ("network-interface", "instance", "security-group")]
    untagged = [access.arn("ec2", f"security-group/{group}") for group in access.worker_security_groups]
    return [
        allow(ROUTES, "*"),
        allow(["ec2:CreateRoute", "ec2:DeleteRoute", "ec2:ReplaceRoute"], list(access.route_table_arns)),
        allow(["ec2:ModifyNetworkInterfaceAttribute"], interfaces, cluster_tag_condition(access)),
        *([allow(["ec2:ModifyNetworkInterfaceAttribute"], untagged)] if untagged else []),
    ]


def cluster_tag_condition(access: MachineAccess) -> dict[str, Any]:
    return {"StringEquals": {f"aws:ResourceTag/{CLUSTER_TAG}": access.cluster}}
