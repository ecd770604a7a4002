"""IAM policy documents: what each kind of machine may do, and with what. Pure; values may be unknown yet.

An action has `*` for its resource only where the API cannot be narrowed: `READ_ONLY`, `SESSION_MANAGER`, and metrics,
which their namespace narrows. In a key's own policy `*` is that key.
"""

import json
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

Statement = dict[str, Any]
Text = Any
"""A string, or an output of one."""

OWN_GROUP: Final = (
    "autoscaling:DescribeAutoScalingGroups",
    "autoscaling:DescribeAutoScalingInstances",
    "autoscaling:DescribeLifecycleHooks",
)
OWN_VOLUME: Final = ("ec2:DescribeNetworkInterfaces", "ec2:DescribeVolumes")
ROUTES: Final = ("ec2:DescribeNetworkInterfaces", "ec2:DescribeRouteTables")
INSTANCES: Final = ("ec2:DescribeAvailabilityZones", "ec2:DescribeInstanceTopology", "ec2:DescribeInstances")
"""The actions that the cloud controller manager needs to tell Nodes what their machines are."""
VOLUMES: Final = (
    "ec2:DescribeAvailabilityZones",
    "ec2:DescribeInstances",
    "ec2:DescribeInstanceTypes",
    "ec2:DescribeVolumes",
    "ec2:DescribeVolumesModifications",
)
"""The actions that the EBS CSI driver needs to make and attach the volumes of pods."""
BALANCERS: Final = (
    # For the first load balancer of an account, Elastic Load Balancing asks for these two in its caller's name.
    "ec2:DescribeAccountAttributes",
    "ec2:DescribeInternetGateways",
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
"""The further actions that it needs to make load balancers for Services."""
SCALING: Final = (
    "autoscaling:DescribeLaunchConfigurations",
    "autoscaling:DescribeScalingActivities",
    "ec2:DescribeImages",
    "ec2:DescribeInstanceTypes",
    "ec2:DescribeLaunchTemplateVersions",
    "ec2:GetInstanceTypesFromInstanceRequirements",
)
"""The further actions that cluster-autoscaler needs."""
LOG_GROUPS: Final = ("logs:DescribeLogGroups",)
READ_ONLY: Final = tuple(
    dict.fromkeys((*OWN_GROUP, *OWN_VOLUME, *ROUTES, *INSTANCES, *VOLUMES, *BALANCERS, *SCALING, *LOG_GROUPS))
)
"""AWS offers no resource or condition for these."""

SESSION_MANAGER: Final = (
    "ssm:UpdateInstanceInformation",
    "ssmmessages:CreateControlChannel",
    "ssmmessages:CreateDataChannel",
    "ssmmessages:OpenControlChannel",
    "ssmmessages:OpenDataChannel",
)

OWNED: Final = "owned"
METRICS_NAMESPACE: Final = "kube-ha"
CLUSTER_TAG: Final = "kube-ha:cluster"
MACHINE_TAG: Final = "kube-ha:machine"
VOLUME_TAG: Final = "ebs.csi.aws.com/cluster-name"
"""By which the EBS CSI driver marks the volumes that it makes."""
PODS_TAG: Final = "kube-ha:pods"
"""Marks the route tables that machines write the routes to their pods into."""
ROLE_TAG: Final = "kube-ha:role"
UID_TAG: Final = "kube-ha:uid"
WORKER: Final = "worker"
"""Value of `ROLE_TAG` of workers' groups. Their machines have no such tag: whoever looks for the control plane's looks
for it."""


@dataclass(frozen=True, kw_only=True)
class Machine:
    """The resources that the policy of a kind of machine names."""

    partition: str
    region: str
    account: str
    cluster: str
    """Value of the tag that marks what is this cluster's."""
    bucket_arn: Text
    key_arn: Text
    secret_arns: Sequence[Text]
    carries_members: bool
    """Whether such a machine has a volume and a reserved address."""
    runs_controllers: bool
    """Whether the cluster's controllers run on it: the cloud's too."""
    makes_volumes: bool
    """Whether pods' volumes are made from there."""
    makes_balancers: bool
    """Whether the load balancers of Services are."""
    scales_workers: bool
    """Whether the number of workers is decided there."""
    route_table_arns: Sequence[Text]
    """Empty for machines without pods."""
    worker_token_arn: Text | None
    """Of the secret that such a machine keeps a token for workers in; None where it does not."""

    def arn(self, service: str, resource: str) -> str:
        return f"arn:{self.partition}:{service}:{self.region}:{self.account}:{resource}"


def document(*statements: Statement) -> dict[str, Any]:
    """A policy of these statements."""
    return {"Version": "2012-10-17", "Statement": list(statements)}


class NotYet:
    """Stands for an ARN before the thing is there."""

    def apply(self, change: Any) -> "NotYet":
        """A value derived from it is unknown too."""
        return self


def outline(policy: Mapping[str, Any]) -> str:
    """A document without what is not known before things are made: what a component declares to the policy pack."""
    return json.dumps(policy, default=lambda _: "not known yet")


def allow(actions: Sequence[str], resources: Any, condition: Mapping[str, Any] | None = None) -> Statement:
    """A statement that allows."""
    statement = {"Effect": "Allow", "Action": list(actions), "Resource": resources}
    return {**statement, "Condition": condition} if condition else statement


def assumed_by(service: str, *actions: str) -> str:
    """The trust policy of a role that a service takes; `actions` where it does more than assume it."""
    action = list(actions) or "sts:AssumeRole"
    statement = {"Effect": "Allow", "Action": action, "Principal": {"Service": service}}
    return json.dumps(document(statement))


def flow_log(group_arn: Text) -> dict[str, Any]:
    """The VPC User Guide's policy for a flow log's role, but `logs:CreateLogGroup`: the stack makes the group."""
    actions = ["logs:CreateLogStream", "logs:DescribeLogStreams", "logs:PutLogEvents"]
    return document(allow(actions, [group_arn, group_arn.apply(lambda arn: f"{arn}:*")]), allow(LOG_GROUPS, "*"))


def machine(about: Machine) -> dict[str, Any]:
    """Everything that the agent calls, no more."""
    return document(
        *objects(about),
        *secrets(about),
        *key_use(about),
        *own_group(about),
        *(own_volume(about) if about.carries_members else ()),
        *(pod_routes(about) if about.route_table_arns else ()),
        *((allow(INSTANCES, "*"),) if about.runs_controllers else ()),
        *(volumes_of_pods(about) if about.makes_volumes else ()),
        *(balancers_of_services(about) if about.makes_balancers else ()),
        *(scaling(about) if about.scales_workers else ()),
        allow(["cloudwatch:PutMetricData"], "*", {"StringEquals": {"cloudwatch:namespace": METRICS_NAMESPACE}}),
        allow(SESSION_MANAGER, "*"),
    )


def objects(about: Machine) -> list[Statement]:
    """Agent and artifacts are read; what the members agree on, and snapshots, are written too. Locks stay locked."""

    def under(prefix: str) -> Text:
        return about.bucket_arn.apply(lambda arn: f"{arn}/{prefix}/*")

    written = ["s3:AbortMultipartUpload", "s3:DeleteObject", "s3:PutObject", "s3:PutObjectRetention"]
    return [
        allow(["s3:ListBucket", "s3:ListBucketVersions"], about.bucket_arn),
        allow(["s3:GetObject"], [under("agent"), under("artifacts"), under("clusters")]),
        # The first version of a snapshot that somebody has overwritten.
        allow(["s3:GetObjectVersion"], under("clusters")),
        allow(written, under("clusters")),
    ]


def secrets(about: Machine) -> list[Statement]:
    """Those that are read, and the one that is kept for workers."""
    kept = [] if about.worker_token_arn is None else [about.worker_token_arn]
    writing = [allow(["secretsmanager:PutSecretValue"], kept)] if kept else []
    return [allow(["secretsmanager:GetSecretValue"], [*about.secret_arns, *kept]), *writing]


def key_use(about: Machine) -> list[Statement]:
    """A machine encrypts what it likes, and opens what it may read of S3 and Secrets Manager: not the recovery keys,
    which are encrypted once more in the bucket, for the account's owner alone."""
    return [
        allow(["kms:GenerateDataKey"], about.key_arn),
        opened_by("secretsmanager", about.region, about.key_arn),
        opened_by("s3", about.region, about.key_arn),
    ]


def opened_by(service: str, region: str, key_arn: Text, context: Mapping[str, Text] | None = None) -> Statement:
    """Decryption by a service that acts for the caller, of what has this encryption context."""
    only = {f"kms:EncryptionContext:{name}": value for name, value in (context or {}).items()}
    only["kms:ViaService"] = f"{service}.{region}.amazonaws.com"
    return allow(["kms:Decrypt"], key_arn, {"StringEquals": only})


def worker(region: str, token_arn: Text, bucket_arn: Text, key_arn: Text, *more: Statement) -> dict[str, Any]:
    """A worker reads the token that it joins with, and binaries; whatever runs on it may speak with its role."""
    return document(
        allow(["secretsmanager:GetSecretValue"], token_arn),
        opened_by("secretsmanager", region, key_arn, {"SecretARN": token_arn}),
        allow(["s3:GetObject"], bucket_arn.apply(lambda arn: f"{arn}/artifacts/*")),
        # The bucket's own key stands between its objects and the stack's.
        opened_by("s3", region, key_arn, {"aws:s3:arn": bucket_arn}),
        *more,
    )


def drained(partition: str, region: str, account: str, cluster: str) -> Statement:
    """Saying that a machine of this cluster's groups of workers may end."""
    groups = f"arn:{partition}:autoscaling:{region}:{account}:autoScalingGroup:*:autoScalingGroupName/*"
    return to_workers("autoscaling:CompleteLifecycleAction", groups, cluster)


def to_workers(action: str, groups: str, cluster: str) -> Statement:
    """An action on this cluster's groups of workers; those of masters and members are others'."""
    tags = {CLUSTER_TAG: cluster, ROLE_TAG: WORKER}
    ours = {"StringEquals": {f"autoscaling:ResourceTag/{key}": value for key, value in tags.items()}}
    return allow([action], groups, ours)


def own_group(about: Machine) -> list[Statement]:
    """Finding oneself, asking for one's own replacement, and saying whether one is ready to end."""
    actions = [
        "autoscaling:CompleteLifecycleAction",
        "autoscaling:RecordLifecycleActionHeartbeat",
        "autoscaling:TerminateInstanceInAutoScalingGroup",
    ]
    groups = about.arn("autoscaling", "autoScalingGroup:*:autoScalingGroupName/*")
    ours = {"StringEquals": {f"autoscaling:ResourceTag/{CLUSTER_TAG}": about.cluster}}
    return [allow(OWN_GROUP, "*"), allow(actions, groups, ours)]


def scaling(about: Machine) -> list[Statement]:
    """cluster-autoscaler's permissions (its README for AWS). `own_group` allows ending a group's machines."""
    groups = about.arn("autoscaling", "autoScalingGroup:*:autoScalingGroupName/*")
    return [allow(SCALING, "*"), to_workers("autoscaling:SetDesiredCapacity", groups, about.cluster)]


def own_volume(about: Machine) -> list[Statement]:
    """A member's volume and its address, among those of this cluster."""
    instances, volumes = about.arn("ec2", "instance/*"), about.arn("ec2", "volume/*")
    interfaces = about.arn("ec2", "network-interface/*")
    return [
        allow(OWN_VOLUME, "*"),
        allow(["ec2:AttachVolume"], [instances, volumes], tagged(about)),
        allow(["ec2:AssignPrivateIpAddresses"], interfaces, tagged(about)),
    ]


def volumes_of_pods(about: Machine) -> list[Statement]:
    """Making volumes that carry the cluster's name, and changing those alone: members' have no such tag. The key's own
    policy lets EBS encrypt them."""
    instances, volumes = about.arn("ec2", "instance/*"), about.arn("ec2", "volume/*")
    named = {"StringEquals": {f"aws:RequestTag/{VOLUME_TAG}": about.cluster}}
    own = {"StringEquals": {f"aws:ResourceTag/{VOLUME_TAG}": about.cluster}}
    return [
        allow(VOLUMES, "*"),
        allow(["ec2:CreateVolume"], volumes, named),
        allow(["ec2:CreateTags"], volumes, {"StringEquals": {"ec2:CreateAction": "CreateVolume"}}),
        allow(["ec2:AttachVolume", "ec2:DeleteVolume", "ec2:DetachVolume", "ec2:ModifyVolume"], volumes, own),
        allow(["ec2:AttachVolume", "ec2:DetachVolume"], instances, tagged(about)),
    ]


def kubernetes_tag(cluster: str) -> str:
    """On what Kubernetes makes for a cluster, as `OWNED`; its load balancers lead to instances that have it."""
    return f"kubernetes.io/cluster/{cluster}"


def balancers_of_services(about: Machine) -> list[Statement]:
    """Making Network Load Balancers that carry Kubernetes' mark of this cluster, with their security groups, and
    changing those alone: the one of the API has no such mark."""
    tag = kubernetes_tag(about.cluster)
    new = {"StringEquals": {f"aws:RequestTag/{tag}": OWNED}}
    own = {"StringEquals": {f"aws:ResourceTag/{tag}": OWNED}}
    groups, networks = about.arn("ec2", "security-group/*"), about.arn("ec2", "vpc/*")
    balancers, listeners, targets = (
        about.arn("elasticloadbalancing", f"{kind}/*") for kind in ("loadbalancer/net", "listener/net", "targetgroup")
    )

    def elb(*actions: str) -> list[str]:
        return [f"elasticloadbalancing:{action}" for action in actions]

    created = {"elasticloadbalancing:CreateAction": ["CreateListener", "CreateLoadBalancer", "CreateTargetGroup"]}
    # AWS makes it with the first load balancer of an account.
    service = "elasticloadbalancing.amazonaws.com"
    linked = f"role/aws-service-role/{service}/AWSServiceRoleForElasticLoadBalancing"
    return [
        allow(BALANCERS, "*"),
        allow(["ec2:CreateSecurityGroup"], groups, new),
        allow(["ec2:CreateSecurityGroup"], networks),
        allow(["ec2:CreateTags"], groups, {"StringEquals": {"ec2:CreateAction": "CreateSecurityGroup"}}),
        allow(
            ["ec2:AuthorizeSecurityGroupIngress", "ec2:DeleteSecurityGroup", "ec2:RevokeSecurityGroupIngress"],
            groups,
            own,
        ),
        allow(elb("CreateLoadBalancer", "CreateTargetGroup"), [balancers, targets], new),
        allow(elb("AddTags"), [balancers, listeners, targets], {"StringEquals": created}),
        allow(
            elb("CreateListener", "DeleteLoadBalancer", "ModifyLoadBalancerAttributes", "SetSecurityGroups"),
            balancers,
            own,
        ),
        allow(elb("DeleteListener", "ModifyListener"), listeners, own),
        allow(
            elb(
                "DeleteTargetGroup",
                "DeregisterTargets",
                "ModifyTargetGroup",
                "ModifyTargetGroupAttributes",
                "RegisterTargets",
            ),
            targets,
            own,
        ),
        allow(["iam:CreateServiceLinkedRole"], f"arn:{about.partition}:iam::{about.account}:{linked}"),
    ]


def pod_routes(about: Machine) -> list[Statement]:
    """The routes to a node's pods, and that its interface takes what is for them."""
    # A change of an interface may also be judged by its instance and its security groups.
    interfaces = [about.arn("ec2", f"{kind}/*") for kind in ("network-interface", "instance", "security-group")]
    return [
        allow(ROUTES, "*"),
        allow(["ec2:CreateRoute", "ec2:DeleteRoute", "ec2:ReplaceRoute"], list(about.route_table_arns)),
        allow(["ec2:ModifyNetworkInterfaceAttribute"], interfaces, tagged(about)),
    ]


def tagged(about: Machine) -> dict[str, Any]:
    """The condition that something of EC2 is this cluster's."""
    return {"StringEquals": {f"aws:ResourceTag/{CLUSTER_TAG}": about.cluster}}


def key(partition: str, region: str, account: str) -> dict[str, Any]:
    """The KMS key's policy: the account's owner decides by IAM; EBS, CloudWatch and its alarms use it for us."""

    def service(principal: str, condition: Mapping[str, Any]) -> Statement:
        actions = ["kms:Decrypt", "kms:DescribeKey", "kms:Encrypt", "kms:GenerateDataKey*", "kms:ReEncrypt*"]
        return {**allow(actions, "*", condition), "Principal": {"Service": principal}}

    root = {"AWS": f"arn:{partition}:iam::{account}:root"}
    source = {"StringEquals": {"aws:SourceAccount": account}}
    group = f"arn:{partition}:logs:{region}:{account}:log-group:*"
    # As in the policy of AWS's own EBS key: whoever of this account may use EBS, so the role of Auto Scaling, which in
    # a new account is not there yet to be named.
    volumes = {"StringEquals": {"kms:CallerAccount": account, "kms:ViaService": f"ec2.{region}.amazonaws.com"}}
    ebs = ["kms:CreateGrant", "kms:Decrypt", "kms:DescribeKey", "kms:Encrypt", "kms:GenerateDataKey*", "kms:ReEncrypt*"]
    return document(
        {**allow(["kms:*"], "*"), "Principal": root},
        {**allow(ebs, "*", volumes), "Principal": {"AWS": "*"}},
        service(f"logs.{region}.amazonaws.com", {"ArnLike": {"kms:EncryptionContext:aws:logs:arn": group}}),
        service("cloudwatch.amazonaws.com", source),
    )


def tls_only(bucket_arn: Text, *allowed: Statement) -> dict[str, Any]:
    """A bucket's policy that refuses what comes unencrypted."""
    refused = {
        "Effect": "Deny",
        "Principal": "*",
        "Action": "s3:*",
        "Resource": [bucket_arn, bucket_arn.apply(lambda arn: f"{arn}/*")],
        "Condition": {"Bool": {"aws:SecureTransport": "false"}},
    }
    return document(refused, *allowed)


def published(bucket_arn: Text, keys: Sequence[str]) -> dict[str, Any]:
    """A bucket's policy that lets everybody read these objects."""
    objects = [bucket_arn.apply(lambda arn, key=key: f"{arn}/{key}") for key in keys]
    return tls_only(bucket_arn, {**allow(["s3:GetObject"], objects), "Principal": "*"})
