"""EKS control plane with its endpoint access, logging, encryption and administrators."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Final

import pulumi
from pulumi_aws import cloudwatch, ec2, eks, vpc

from kube_ha.components.aws import policies
from kube_ha.components.aws.entries import with_aliases
from kube_ha.components.aws.managed import access
from kube_ha.components.aws.managed.availability_settings import AvailabilitySettings
from kube_ha.components.aws.roles import create_role

LOGS: Final = ("api", "audit", "authenticator", "controllerManager", "scheduler")
"""All log types that EKS offers."""

HTTPS: Final = 443


@dataclass(frozen=True, kw_only=True)
class ClusterArgs:
    partition: str
    vpc_id: pulumi.Input[str]
    network_cidr: str
    secondary_cidrs: Sequence[str] = ()
    subnets: Mapping[str, pulumi.Input[str]]
    """Map from zone to subnet ID."""
    service_cidr: str
    version: str | None
    """Kubernetes version. None selects the EKS default."""
    tier: str
    availability: AvailabilitySettings
    key_arn: pulumi.Input[str]
    public: bool
    client_cidrs: Sequence[str]
    """CIDR ranges that may reach the API, in addition to the cluster's network."""
    administrators: Sequence[str] = ()
    """ARNs of IAM principals that get administrator access, in addition to the cluster's creator."""
    own_role: str | None = None


class Cluster(pulumi.ComponentResource):
    """An EKS cluster without nodes."""

    cluster_name: pulumi.Output[str]
    arn: pulumi.Output[str]
    endpoint: pulumi.Output[str]
    ca_certificate: pulumi.Output[str]
    """Base64-encoded CA certificate."""
    issuer: pulumi.Output[dict[str, str]]
    """Values that are needed to give IAM roles to pods: `url` (the cluster's OIDC issuer) and `clusterName`.

    EKS Pod Identity needs only the cluster name, and works without an IAM OIDC provider.
    """

    def __init__(self, name: str, args: ClusterArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        policy = key_access_policy(policies.UnknownArn())
        super().__init__("kube-ha:aws:Cluster", name, {"policy": policies.to_preview_json(policy)}, opts)
        self.name, self.args = name, args
        self.child = pulumi.ResourceOptions(parent=self)
        iam_role, attachments = create_role(
            f"{name}-cluster",
            policies.trust_policy("eks.amazonaws.com"),
            ["AmazonEKSClusterPolicy"],
            args.partition,
            self.child,
            own=args.own_role,
            policy=key_access_policy(args.key_arn),
        )
        # If EKS created the log group, it would keep logs forever and would not use the stack's KMS key.
        logs = cloudwatch.LogGroup(
            f"{name}-control-plane",
            name=f"/aws/eks/{name}/cluster",
            retention_in_days=args.availability.log_days,
            kms_key_id=args.key_arn,
            opts=self.child,
        )
        self.endpoint_security_group = self.create_endpoint_security_group()
        self.resource = cluster = self.create_cluster(iam_role.arn, self.endpoint_security_group, [*attachments, logs])
        self.cluster_name, self.arn, self.endpoint = cluster.name, cluster.arn, cluster.endpoint
        self.ca_certificate = cluster.certificate_authority.apply(lambda ca: str(ca.data))
        url = cluster.identities[0].oidcs[0].issuer
        self.issuer = pulumi.Output.all(url=url, clusterName=cluster.name)
        for principal, alias in with_aliases(f"{name}-administrator", args.administrators):
            self.add_administrator(principal, alias, cluster)
        self.register_outputs({"clusterName": self.cluster_name, "endpoint": self.endpoint})

    def create_cluster(
        self, role_arn: pulumi.Input[str], group: pulumi.Input[str], depends_on: list[pulumi.Resource]
    ) -> eks.Cluster:
        args, availability = self.args, self.args.availability
        return eks.Cluster(
            self.name,
            name=self.name,
            version=args.version,
            role_arn=role_arn,
            vpc_config=eks.ClusterVpcConfigArgs(
                subnet_ids=list(args.subnets.values()),
                security_group_ids=[group],
                endpoint_private_access=True,
                endpoint_public_access=args.public,
                public_access_cidrs=list(args.client_cidrs) if args.public else None,
            ),
            kubernetes_network_config=eks.ClusterKubernetesNetworkConfigArgs(service_ipv4_cidr=args.service_cidr),
            # Use access entries, because one bad edit of the aws-auth ConfigMap can lock out all users.
            access_config=eks.ClusterAccessConfigArgs(
                authentication_mode="API", bootstrap_cluster_creator_admin_permissions=True
            ),
            # The add-ons are separate resources.
            bootstrap_self_managed_addons=False,
            control_plane_scaling_config=eks.ClusterControlPlaneScalingConfigArgs(tier=args.tier),
            enabled_cluster_log_types=list(LOGS),
            encryption_config=eks.ClusterEncryptionConfigArgs(
                resources=["secrets"], provider=eks.ClusterEncryptionConfigProviderArgs(key_arn=args.key_arn)
            ),
            upgrade_policy=eks.ClusterUpgradePolicyArgs(support_type=availability.support),
            zonal_shift_config=eks.ClusterZonalShiftConfigArgs(enabled=availability.zonal_shift),
            deletion_protection=availability.deletion_protection,
            opts=pulumi.ResourceOptions(parent=self, depends_on=depends_on, protect=availability.deletion_protection),
        )

    def create_endpoint_security_group(self) -> pulumi.Output[str]:
        args = self.args
        group = ec2.SecurityGroup(
            f"{self.name}-endpoint",
            vpc_id=args.vpc_id,
            description=f"kube-ha: clients of the API of {self.name}",
            tags={"Name": f"{self.name}-endpoint"},
            opts=self.child,
        )
        for cidr, alias in with_aliases(
            f"{self.name}-endpoint-clients", (args.network_cidr, *args.client_cidrs, *args.secondary_cidrs)
        ):
            vpc.SecurityGroupIngressRule(
                f"{self.name}-endpoint-clients-{cidr}",
                security_group_id=group.id,
                ip_protocol="tcp",
                from_port=HTTPS,
                to_port=HTTPS,
                cidr_ipv4=cidr,
                description=f"endpoint-clients-{cidr}",
                opts=pulumi.ResourceOptions(parent=group, aliases=[alias]),
            )
        return group.id

    def add_administrator(self, principal: str, alias: pulumi.Alias, cluster: eks.Cluster) -> None:
        grant = access.Grant(principal, access.ADMINISTRATOR, aliases=[alias])
        access.create_entry(self.name, cluster, grant, self.args.partition)


def check_administrators(principals: Sequence[str]) -> None:
    access.check_principals(principals)


def key_access_policy(key_arn: policies.Text) -> dict[str, object]:
    """Return the IAM policy that lets EKS encrypt and decrypt Secrets with the KMS key."""
    return policies.document(
        policies.allow(["kms:Decrypt", "kms:DescribeKey", "kms:Encrypt", "kms:ListGrants"], key_arn)
    )
