"""Rules for network access to the control plane."""

from collections.abc import Iterator
from typing import Final

from kube_ha.node.base.timeouts import API_PORT
from kube_ha.policy.clusters import AKS, AKS_POOL, EKS, EKS_POOL, GKE, GKE_POOL, MANAGED
from kube_ha.policy.firewalls import FIREWALLS, is_world, openings
from kube_ha.policy.node_pools import subnets_of
from kube_ha.policy.properties import Properties
from kube_ha.policy.resources import CONTROL_PLANE, Resource, Stack
from kube_ha.policy.rule import ALWAYS, Config, Framework, Identifier, Severity, checkov, resource_rule, stack_rule
from kube_ha.policy.rules.backups import AZURE_STORAGE, GCS, S3, keeps_snapshots
from kube_ha.policy.rules.encryption import LAUNCH_CONFIGURATION
from kube_ha.policy.scope import is_cluster_part

SSH_PORT: Final = 22
ETCD_PORTS: Final = (2379, 2380)

LAUNCH_TEMPLATE: Final = "aws:ec2/launchTemplate:LaunchTemplate"
INSTANCE: Final = "aws:ec2/instance:Instance"
GCP_TEMPLATE: Final = "gcp:compute/instanceTemplate:InstanceTemplate"
ACCESS_BLOCK: Final = "aws:s3/bucketPublicAccessBlock:BucketPublicAccessBlock"
BLOCKS: Final = ("blockPublicAcls", "blockPublicPolicy", "ignorePublicAcls", "restrictPublicBuckets")


def open_ports(firewall: Resource, *ports: int) -> Iterator[str]:
    for port in ports:
        for opening in openings(firewall):
            if opening.includes_port(port) and (source := opening.public_source()):
                yield (
                    f"port {port} is open to {source}, which exposes it to the internet. Close the port, or allow"
                    " only the networks that need it."
                )
                break


@resource_rule(
    types=(*FIREWALLS, EKS_POOL),
    severity=Severity.CRITICAL,
    satisfy="Remove the firewall rule that allows SSH. To get a shell, use the cloud's session service, such as AWS"
    " Session Manager.",
    levels=ALWAYS,
    identifiers=checkov("CKV_AWS_24", "CKV_AZURE_10", "CKV_GCP_2"),
)
def nobody_has_ssh_from_everywhere(firewall: Resource, config: Config) -> Iterator[str]:
    """Do not open SSH to the internet. Attackers find open ports within minutes. A shell on a control plane node
    controls the whole cluster.
    """
    yield from open_ports(firewall, SSH_PORT)
    access = firewall.properties.group("remoteAccess")
    if access.has("ec2SshKey") and not access.has("sourceSecurityGroupIds"):
        yield "remoteAccess has no sourceSecurityGroupIds, so EKS opens SSH to 0.0.0.0/0. List the clients' groups."


@resource_rule(
    types=FIREWALLS,
    severity=Severity.CRITICAL,
    satisfy="Allow only control plane nodes and etcd machines to reach etcd. Use their security group or network as"
    " the source.",
    levels=ALWAYS,
)
def etcd_is_not_exposed(firewall: Resource, config: Config) -> Iterator[str]:
    """Do not open etcd's ports to the internet. etcd runs without user accounts or an audit log, so a stolen
    certificate can change every object.
    """
    yield from open_ports(firewall, *ETCD_PORTS)


@resource_rule(
    types=(CONTROL_PLANE, *FIREWALLS, *MANAGED),
    severity=Severity.CRITICAL,
    satisfy=(
        "List your clients' networks in kube-ha:loadBalancer.cidrs, publicAccessCidrs (EKS), authorizedIPRanges (AKS)"
        " or masterAuthorizedNetworksConfig (GKE), or make the endpoint private."
    ),
    levels=ALWAYS,
    identifiers=(
        *checkov("CKV_AWS_38", "CKV_AZURE_6", "CKV_GCP_20"),
        Identifier(Framework.CIS_EKS, "5.4.1"),
        Identifier(Framework.CIS_AKS, "5.4.1"),
        Identifier(Framework.CIS_GKE, "5.6.3"),
    ),
    waits_for_values=True,
)
def apis_name_their_clients(resource: Resource, config: Config) -> Iterator[str]:
    """Allow only known networks to reach the API server. Otherwise one vulnerability or leaked token can compromise the
    cluster.
    """
    properties = resource.properties
    if resource.is_a(EKS):
        yield from eks_clients(properties)
    elif resource.is_a(AKS):
        yield from aks_clients(properties)
    elif resource.is_a(GKE):
        yield from gke_clients(properties)
    elif resource.is_a(CONTROL_PLANE):
        if properties.flag("loadBalancer.public"):
            yield from clients("loadBalancer.cidrs", properties.texts("loadBalancer.cidrs"))
    else:
        yield from open_ports(resource, API_PORT)


def eks_clients(cluster: Properties) -> Iterator[str]:
    if cluster.flag("vpcConfig.endpointPublicAccess") is not False:
        yield from clients("vpcConfig.publicAccessCidrs", cluster.texts("vpcConfig.publicAccessCidrs"))


def aks_clients(cluster: Properties) -> Iterator[str]:
    if cluster.flag("apiServerAccessProfile.enablePrivateCluster") is not True:
        path = "apiServerAccessProfile.authorizedIPRanges"
        yield from clients(path, cluster.texts(path))


def gke_clients(cluster: Properties) -> Iterator[str]:
    # Google's front end serves the DNS endpoint, and admits only principals with an IAM permission.
    has_only_dns = cluster.flag("controlPlaneEndpointsConfig.ipEndpointsConfig.enabled") is False
    if has_only_dns or cluster.flag("privateClusterConfig.enablePrivateEndpoint"):
        return
    path = "masterAuthorizedNetworksConfig"
    if cluster.any(path) is None:
        yield f"{path} is not set, so anyone can connect to the API server. Set it to the networks of your clients."
    for block in cluster.groups(f"{path}.cidrBlocks"):
        if is_world(block.text("cidrBlock")):
            yield (
                f"{path} allows {block.text('cidrBlock')}, which opens the API server to the internet. List"
                " only the networks of your clients."
            )


def clients(path: str, cidrs: object) -> Iterator[str]:
    listed = list(cidrs) if isinstance(cidrs, list | tuple) else []
    if not listed:
        yield f"{path} is not set, so anyone can connect to the API server. Set it to the networks of your clients."
    for source in filter(is_world, listed):
        yield (
            f"{path} allows {source}, which opens the API server to the internet. List only the networks of"
            " your clients."
        )


@resource_rule(
    types=(EKS, GKE),
    severity=Severity.HIGH,
    satisfy="On EKS, set vpcConfig.endpointPrivateAccess to true. On GKE, set"
    " privateClusterConfig.enablePrivateNodes to true.",
    identifiers=(
        *checkov("CKV_GCP_25", "CKV_GCP_64"),
        Identifier(Framework.CIS_EKS, "5.4.2"),
        Identifier(Framework.CIS_GKE, "5.6.5"),
    ),
)
def nodes_reach_the_api_in_private(cluster: Resource, config: Config) -> Iterator[str]:
    """Nodes must reach the API through a private endpoint. Over the internet, a NAT gateway failure or a wrong
    allowlist disconnects them.
    """
    path = "vpcConfig.endpointPrivateAccess" if cluster.is_a(EKS) else "privateClusterConfig.enablePrivateNodes"
    if cluster.properties.flag(path) is not True:
        yield f"{path} is not set, so nodes may reach the API server over the internet. Set it to true."


@resource_rule(
    types=(LAUNCH_TEMPLATE, LAUNCH_CONFIGURATION, INSTANCE, GCP_TEMPLATE, AKS, AKS_POOL, GKE, GKE_POOL),
    severity=Severity.HIGH,
    satisfy="Put machines into private subnets behind a NAT gateway, and reach them through the load balancer.",
    identifiers=checkov("CKV_AWS_88", "CKV_AZURE_143"),
    scope=is_cluster_part,
)
def machines_have_no_public_address(resource: Resource, config: Config) -> Iterator[str]:
    """Do not give machines public IP addresses. With such an address, one wrong firewall rule exposes a machine to the
    internet.
    """
    properties = resource.properties
    for pool in (properties, *properties.groups("nodePools")):
        if pool.flag(path := "networkConfig.enablePrivateNodes") is False:
            yield f"{pool.full_path(path)} is false, so the nodes get public IP addresses. Set it to true."
    if resource.is_a(AKS):
        candidates = [(pool, "enableNodePublicIP") for pool in properties.groups("agentPoolProfiles")]
    elif resource.is_a(AKS_POOL):
        candidates = [(properties, "enableNodePublicIP")]
    elif resource.is_a(INSTANCE, LAUNCH_CONFIGURATION):
        candidates = [(properties, "associatePublicIpAddress")]
    else:
        candidates = [(interface, "associatePublicIpAddress") for interface in properties.groups("networkInterfaces")]
    for group, path in candidates:
        if group.flag(path):
            yield f"{group.full_path(path)} is true, so machines get a public IP address; remove this property."
        elif resource.is_a(GCP_TEMPLATE) and group.any("accessConfigs"):
            yield f"{group.full_path('accessConfigs')} gives machines a public IP address. Remove this property."


@stack_rule(types=(EKS_POOL,), severity=Severity.HIGH, satisfy="List only private subnets in subnetIds.")
def node_groups_use_private_subnets(group: Resource, stack: Stack, config: Config) -> Iterator[str]:
    """Keep EKS node groups out of public subnets, in which every node gets a public IP address."""
    for subnet in subnets_of(group, "subnetIds", stack):
        if isinstance(subnet, Resource) and subnet.inputs.flag("mapPublicIpOnLaunch"):
            yield f"the subnet {subnet.name} gives the nodes public IP addresses. Use a private subnet."


@stack_rule(
    types=(*S3, GCS, AZURE_STORAGE),
    severity=Severity.CRITICAL,
    satisfy=(
        "On AWS, add a BucketPublicAccessBlock with all four options set to true. On GCP, set"
        " publicAccessPrevention to `enforced`. On Azure, set allowBlobPublicAccess to false."
    ),
    levels=ALWAYS,
    identifiers=checkov("CKV2_AWS_6", "CKV_GCP_114", "CKV_AZURE_190"),
)
def snapshot_buckets_are_private(bucket: Resource, stack: Stack, config: Config) -> Iterator[str]:
    """A snapshot contains all of the cluster's Secrets, so its bucket must not be public."""
    if not keeps_snapshots(bucket):
        return
    if bucket.is_a(GCS):
        if bucket.properties.text("publicAccessPrevention") != "enforced":
            yield ("the snapshot bucket could become public. Set publicAccessPrevention to `enforced`.")
    elif bucket.is_a(AZURE_STORAGE):
        if bucket.properties.flag("allowBlobPublicAccess") is not False:
            yield "the storage account with the etcd snapshots could become public. Set allowBlobPublicAccess to false."
    else:
        blocks = list(stack.referring_to(bucket, "bucket", ACCESS_BLOCK))
        missing = [name for name in BLOCKS if not any(block.properties.flag(name) for block in blocks)]
        if missing:
            yield (
                "the snapshot bucket could become public, because these options are not set:"
                f" {', '.join(missing)}. Add a BucketPublicAccessBlock with all four options set to true."
            )
