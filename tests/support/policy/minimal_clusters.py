"""Minimal managed clusters, as in introductory tutorials, and the rules that they violate."""

from tests.support.policy.programs import Declared, Program, Ref, program

SUBNETS = [
    Declared("aws:ec2/subnet:Subnet", letter, {"availabilityZone": f"eu-west-1{letter}", "cidrBlock": f"10.0.{n}.0/24"})
    for n, letter in enumerate("ab")
]


def eks() -> Program:
    """Return a public EKS cluster in two zones, without logs."""
    return program(
        *SUBNETS,
        Declared(
            "aws:eks/cluster:Cluster",
            "cluster",
            {
                "roleArn": "arn:aws:iam::123456789012:role/eks",
                "vpcConfig": {"subnetIds": [Ref(s.key) for s in SUBNETS]},
            },
        ),
    )


def aks() -> Program:
    """Return an AKS cluster with one node pool and default settings."""
    pool = {"name": "system", "mode": "System", "count": 1, "vmSize": "Standard_B2s"}
    return program(
        Declared(
            "azure-native:containerservice:ManagedCluster",
            "cluster",
            {"resourceGroupName": "group", "dnsPrefix": "cluster", "agentPoolProfiles": [pool]},
        )
    )


def gke() -> Program:
    """Return a zonal GKE cluster."""
    return program(
        Declared(
            "gcp:container/cluster:Cluster",
            "cluster",
            {"location": "europe-west1-b", "initialNodeCount": 1, "deletionProtection": False},
        )
    )


EVERY_CLOUD = {
    "apis-name-their-clients",
    "cluster-secrets-have-their-own-key",
    "clusters-log-the-control-plane",
    "clusters-span-zones",
    "somebody-is-told",
    "what-cannot-be-remade-refuses-deletion",
}
MANDATORY_VIOLATIONS = {
    eks: EVERY_CLOUD | {"nodes-reach-the-api-in-private"},
    aks: EVERY_CLOUD
    | {
        "clusters-follow-a-release-channel",
        "clusters-have-an-uptime-agreement",
        "clusters-know-who-connects",
        "clusters-report-metrics",
    },
    gke: EVERY_CLOUD
    | {"clusters-follow-a-release-channel", "clusters-report-metrics", "nodes-reach-the-api-in-private"},
}
ADVISORY_VIOLATIONS = {eks: {"clusters-leave-a-sick-zone"}, aks: set[str](), gke: set[str]()}
"""Violated rules that are mandatory only in the critical scenario."""
