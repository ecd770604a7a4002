"""A self-managed control plane in your own VPC and account. Needs `pip install 'kube-ha[aws]'`."""

import pulumi
import pulumi_aws as aws
from network import make_network

from kube_ha.components.aws import SelfManagedControlPlane

production = aws.Provider("production", profile="production", region="eu-west-1")
vpc, subnet_ids = make_network("shop", production)

cluster = SelfManagedControlPlane(
    "shop",
    scenario="critical",
    pod_security={"level": "baseline"},
    overload={"protect": True},
    vpc_id=vpc.id,
    private_subnet_ids=subnet_ids,
    workers=[{"name": "general", "min": 3, "max": 12}],
    deletion_protection=pulumi.Config().get_bool("deletionProtection", True),
    opts=pulumi.ResourceOptions(providers=[production]),
)

opts = pulumi.ResourceOptions(provider=production)
database = aws.ec2.SecurityGroup("database", vpc_id=vpc.id, description="PostgreSQL", opts=opts)
aws.vpc.SecurityGroupIngressRule(
    "database",
    security_group_id=database.id,
    referenced_security_group_id=cluster.worker_security_group_id,
    ip_protocol="tcp",
    from_port=5432,
    to_port=5432,
    opts=opts,
)
pulumi.export("kubeconfig", cluster.kubeconfig)
