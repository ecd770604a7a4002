"""Invalid settings for existing networks, with the expected error messages."""

from typing import Any

MANAGED = {"cloud": "aws", "region": "eu-west-1", "controlPlane": "managed"}
AWS = {"cloud": "aws", "region": "eu-west-1"}
AZURE = {"cloud": "azure", "region": "westeurope", "controlPlane": "managed"}
GCP = {"cloud": "gcp", "region": "europe-west1", "controlPlane": "managed"}
EXISTING = {"vpc": "vpc-1", "privateSubnets": {f"eu-west-1{letter}": f"subnet-{letter}" for letter in "abc"}}
VNET = {
    "vpc": "/subscriptions/1/resourceGroups/hub/providers/Microsoft.Network/virtualNetworks/hub",
    "privateSubnets": {"nodes": "aks", "controlPlane": "aks-api"},
}
SHARED = {"vpc": "projects/network-1/global/networks/shared", "privateSubnets": {"nodes": "gke"}}

NETWORKS: list[tuple[dict[str, Any], str]] = [
    (
        {**AWS, "network": {"existing": {"vpc": "vpc-1", "privateSubnets": {"eu-west-1a": "subnet-1"}}}},
        "kube-ha:network.existing.privateSubnets: no subnet is set for eu-west-1b, eu-west-1c. Add a subnet for each"
        " zone, or",
    ),
    (
        {**AWS, "loadBalancer": {"public": True, "cidrs": ["203.0.113.0/24"]}, "network": {"existing": EXISTING}},
        "kube-ha:network.existing.publicSubnets: no subnet is set for eu-west-1a, eu-west-1b, eu-west-1c",
    ),
    (
        {**AWS, "network": {"cidr": "10.1.0.0/16", "existing": EXISTING}},
        "kube-ha:network.cidr: this range cannot be set, because it comes from the network in network.existing."
        " Remove this setting",
    ),
    (
        {"network": {"existing": EXISTING}},
        "kube-ha:network.existing: an existing network is supported only on aws, azure and gcp. Remove this setting",
    ),
    (
        {**MANAGED, "network": {"existing": {**EXISTING, "publicSubnets": {"eu-west-1a": "subnet-2"}}}},
        "kube-ha:network.existing.publicSubnets: this setting does not apply to a managed control plane on aws",
    ),
    *[
        ({**cloud, "network": {"existing": {**existing, **overrides}, **more}}, f"kube-ha:network.{message}")
        for cloud, existing, overrides, more, message in (
            (
                AWS,
                EXISTING,
                {"vpc": "main"},
                {},
                "existing.vpc: got 'main'; expected the ID of a network on aws, such as",
            ),
            (
                AWS,
                EXISTING,
                {"podRange": "pods"},
                {},
                "existing.podRange: this setting does not apply to a self-managed control plane. Remove it",
            ),
            (
                AZURE,
                VNET,
                {"vpc": "hub"},
                {},
                "existing.vpc: got 'hub'; expected the ID of a network on azure, such as /sub",
            ),
            (
                AZURE,
                VNET,
                {"privateSubnets": {"nodes": "a"}},
                {},
                "existing.privateSubnets: a required subnet is missing. Add a subnet name under each of these keys:"
                " controlPlane",
            ),
            (
                AZURE,
                VNET,
                {"privateSubnets": {"nodes": "a", "controlPlane": "a"}},
                {},
                "existing.privateSubnets: `nodes` and `controlPlane` are both set to the subnet a. AKS requires two"
                " different subnets",
            ),
            (
                AZURE,
                VNET,
                {"publicSubnets": {"1": "a"}},
                {},
                "existing.publicSubnets: this setting does not apply to a managed control plane on azure",
            ),
            (
                GCP,
                SHARED,
                {"vpc": "shared"},
                {},
                "existing.vpc: got 'shared'; expected the ID of a network on gcp, such as",
            ),
            (
                GCP,
                SHARED,
                {"privateSubnets": {"nodes": "a", "zone-b": "b"}},
                {},
                "existing.privateSubnets: the only valid keys on gcp are `nodes` and `controlPlane`. Remove these"
                " keys: zone-b",
            ),
            (
                GCP,
                SHARED,
                {"privateSubnets": {"nodes": "regions/a"}},
                {},
                "existing.privateSubnets.nodes: got 'regions/a'; expected the short name of a subnet, not its full"
                " path. The subnet must be in the network `network.existing.vpc`",
            ),
            (
                GCP,
                SHARED,
                {},
                {"podCidr": "10.1.0.0/16"},
                "podCidr: this range cannot be set, because it comes from the network in network.existing. Remove"
                " this setting",
            ),
        )
    ],
]
