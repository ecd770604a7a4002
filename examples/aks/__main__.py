"""An AKS cluster in your own virtual network and subscription. Needs `pip install 'kube-ha[azure]'`."""

import pulumi
import pulumi_azure_native as azure
from pulumi_azure_native import authorization, network, resources

from kube_ha.components.azure import AksControlPlane

SUBSCRIPTION = "11111111-1111-4111-8111-111111111111"
ACR_PULL = "7f951dda-4ed3-4680-a7ca-43fe172d538d"

production = azure.Provider("production", subscription_id=SUBSCRIPTION, location="westeurope")
opts = pulumi.ResourceOptions(provider=production)
group = resources.ResourceGroup("network", location="westeurope", opts=opts)
vnet = network.VirtualNetwork(
    "shop",
    resource_group_name=group.name,
    location="westeurope",
    address_space={"address_prefixes": ["10.20.0.0/16"]},
    opts=opts,
)
nodes = network.Subnet(
    "nodes",
    resource_group_name=group.name,
    virtual_network_name=vnet.name,
    address_prefix="10.20.0.0/20",
    service_endpoints=[{"service": "Microsoft.Storage"}],
    opts=opts,
)
api_server = network.Subnet(
    "api-server",
    resource_group_name=group.name,
    virtual_network_name=vnet.name,
    address_prefix="10.20.16.0/28",
    delegations=[{"name": "aks", "service_name": "Microsoft.ContainerService/managedClusters"}],
    opts=opts.merge(pulumi.ResourceOptions(depends_on=[nodes])),
)

cluster = AksControlPlane(
    "shop",
    scenario="production",
    virtual_network_id=vnet.id,
    node_subnet_name=nodes.name.apply(str),
    api_server_subnet_name=api_server.name.apply(str),
    deletion_protection=pulumi.Config().get_bool("deletionProtection", True),
    opts=pulumi.ResourceOptions(providers=[production]),
)

authorization.RoleAssignment(
    "pull-images",
    principal_id=cluster.kubelet_principal_id,
    principal_type="ServicePrincipal",
    role_definition_id=f"/subscriptions/{SUBSCRIPTION}/providers/Microsoft.Authorization/roleDefinitions/{ACR_PULL}",
    scope=group.id,
    opts=opts,
)
pulumi.export("kubeconfig", cluster.kubeconfig)
