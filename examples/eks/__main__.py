"""Two EKS clusters, each in its own account and VPC. Needs `pip install 'kube-ha[aws]'`."""

import pulumi
import pulumi_aws as aws
from network import make_network

from kube_ha.components.aws import EksControlPlane

ACCOUNTS = {"staging": "111111111111", "shop": "222222222222"}


def replace_two_nodes_at_a_time(args: pulumi.ResourceTransformArgs) -> pulumi.ResourceTransformResult | None:
    """Override a property that kube-ha has no argument for. Property names are camelCase here."""
    if args.type_ != "aws:eks/nodeGroup:NodeGroup":
        return None
    return pulumi.ResourceTransformResult({**args.props, "updateConfig": {"maxUnavailable": 2}}, args.opts)


for name, account in ACCOUNTS.items():
    role = aws.ProviderAssumeRoleArgs(role_arn=f"arn:aws:iam::{account}:role/deploy")
    provider = aws.Provider(name, region="eu-west-1", assume_roles=[role])
    vpc, subnet_ids = make_network(name, provider)

    cluster = EksControlPlane(
        name,
        scenario="production" if name == "shop" else "development",
        vpc_id=vpc.id,
        private_subnet_ids=subnet_ids,
        deletion_protection=pulumi.Config().get_bool("deletionProtection", True),
        opts=pulumi.ResourceOptions(providers=[provider], transforms=[replace_two_nodes_at_a_time]),
    )

    aws.iam.RolePolicyAttachment(
        f"{name}-tracing",
        role=cluster.worker_role_name,
        policy_arn="arn:aws:iam::aws:policy/AWSXRayDaemonWriteAccess",
        opts=pulumi.ResourceOptions(provider=provider),
    )
    pulumi.export(f"{name}-kubeconfig", cluster.kubeconfig)
