"""A GKE cluster in your own network and project. Needs `pip install 'kube-ha[gcp]'`."""

import pulumi
import pulumi_gcp as gcp

from kube_ha.components.gcp import GkeControlPlane

PROJECT = "shop-production"

production = gcp.Provider("production", project=PROJECT, region="europe-west1")
opts = pulumi.ResourceOptions(provider=production)
network = gcp.compute.Network("shop", auto_create_subnetworks=False, opts=opts)
nodes = gcp.compute.Subnetwork(
    "nodes",
    network=network.id,
    region="europe-west1",
    ip_cidr_range="10.20.0.0/20",
    private_ip_google_access=True,
    secondary_ip_ranges=[
        {"range_name": "pods", "ip_cidr_range": "10.64.0.0/16"},
        {"range_name": "services", "ip_cidr_range": "10.65.0.0/20"},
    ],
    opts=opts,
)

cluster = GkeControlPlane(
    "shop",
    scenario="production",
    network_id=network.id,
    node_subnetwork_name=nodes.name,
    deletion_protection=pulumi.Config().get_bool("deletionProtection", True),
    opts=pulumi.ResourceOptions(providers=[production]),
)

gcp.projects.IAMMember(
    "tracing",
    project=PROJECT,
    role="roles/cloudtrace.agent",
    member=pulumi.Output.concat("serviceAccount:", cluster.node_service_account_email),
    opts=opts,
)
pulumi.export("kubeconfig", cluster.kubeconfig)
