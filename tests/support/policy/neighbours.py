"""Programs in the shapes of public examples, each with the mandatory rules that it violates.

The verdicts are model-labelled from the clouds' documentation.
"""

import json
from dataclasses import replace

from tests.support.policy import good
from tests.support.policy.programs import Absent, Declared, Ref, changed, program, without

CLUSTER, MANAGED = "Cluster/cluster", "ManagedCluster/cluster"
ZONES, PUBLIC, IAM = "clusters-span-zones", "machines-have-no-public-address", "no-policy-allows-everything"
ENCRYPTED, TOKENS = "volumes-are-encrypted", "machines-demand-metadata-tokens"


def extend(base, *resources, key=CLUSTER, **properties):
    result = {**base, **program(*resources)}
    for name, value in properties.items():
        result = changed(result, key, name.replace("__", "."), value)
    return result


def eks(*resources, **properties):
    return extend(good.eks(), aws("iam", "Role", "ng"), *resources, **properties)


def gke(*resources, **properties):
    return extend(good.gke(), *resources, **properties)


def aks(*resources, **properties):
    return extend(good.aks(), *resources, key=MANAGED, **properties)


def aws(module, kind, name, /, **properties):
    return Declared(f"aws:{module}/{kind[0].lower()}{kind[1:]}:{kind}", name, properties)


def group(zones="abc", size=3, **more):
    inputs = {"clusterName": Ref(CLUSTER), "nodeRoleArn": Ref("Role/ng"), "scalingConfig": {"maxSize": size}}
    subnets = [Ref(f"Subnet/private-{zone}") for zone in zones]
    return aws("eks", "NodeGroup", zones, **{**inputs, "subnetIds": subnets, **more})


def gke_pool(zones="", **more):
    locations = {"nodeLocations": [f"europe-west1-{zone}" for zone in zones]} if zones else {}
    return Declared("gcp:container/nodePool:NodePool", f"pool{zones}", {"cluster": Ref(CLUSTER), **locations, **more})


def profile(zones, mode="System", **more):
    return {"name": f"{mode}{zones}".lower(), "mode": mode, "availabilityZones": list(zones), **more}


def aks_pool(zones, **more):
    inputs = {"resourceName": Ref(MANAGED), **profile(zones, "User", **more)}
    return Declared("azure-native:containerservice:AgentPool", zones, inputs)


def policy(role, action):
    document = json.dumps({"Statement": [{"Effect": "Allow", "Action": action, "Resource": "*"}]})
    return aws("iam", "RolePolicy", "extra", role=role, policy=document)


def attachment(name):
    return aws("iam", "RolePolicyAttachment", "extra", role=Ref("Role/ng"), policyArn=f"arn:aws:iam::aws:policy/{name}")


def balancer(port):
    check = {"protocol": "HTTPS", "path": "/readyz", "interval": 5, "unhealthyThreshold": 2}
    actions = [{"targetGroupArn": Ref("TargetGroup/front")}]
    return (
        aws("lb", "LoadBalancer", "front", loadBalancerType="network"),
        aws("lb", "TargetGroup", "front", port=port, healthCheck=check),
        aws("lb", "Listener", "front", loadBalancerArn=Ref("LoadBalancer/front"), defaultActions=actions),
    )


SITE = aws("s3", "Bucket", "site", tags={"Backup": "false"}, forceDestroy=True)
AUTOMATIC = {"sku": {"name": "Automatic"}, "autoUpgradeProfile": Absent, "disableLocalAccounts": Absent}
AUTO_MODE = {"enabled": True, "nodePools": ["general-purpose", "system"]}
EKS_COMPONENT = Declared("eks:index:Cluster", "outer")
OPEN_MACHINES = aws("ec2", "LaunchConfiguration", "standard", associatePublicIpAddress=True)
DNS_ONLY = {"ipEndpointsConfig": {"enabled": False}, "dnsEndpointConfig": {"allowExternalTraffic": True}}

SOUND = {
    "website bucket": eks(SITE),
    "database backups": eks(aws("s3", "Bucket", "postgres-backups")),
    "bucket of NetCDF files": gke(Declared("gcp:storage/bucket:Bucket", "netcdf-archive")),
    "storage for screenshots": aks(Declared("azure-native:storage:StorageAccount", "uisnapshots")),
    "application secret": eks(aws("secretsmanager", "Secret", "db-master-password")),
    "application key": eks(aws("kms", "Key", "queue")),
    "web load balancer": eks(*balancer(443)),
    "web server": eks(aws("ec2", "Instance", "web", associatePublicIpAddress=True)),
    "scratch volume": eks(aws("ebs", "Volume", "scratch", size=5)),
    "address of a VPN gateway": aks(Declared("azure-native:network:PublicIPAddress", "vpn")),
    "function that writes logs": eks(policy("lambda", "logs:*")),
    "policy for a new bucket": eks(
        group(), aws("s3", "Bucket", "uploads"),
        aws("iam", "RolePolicy", "read", role=Ref("Role/ng"), policy=Ref("Bucket/uploads")),
    ),
    "EKS with a node group": eks(group(), attachment("AmazonEKSWorkerNodePolicy")),
    "EKS with a group in each zone": eks(*(group(zone, 1) for zone in "abc")),
    "EKS with a zonal GPU group": eks(group(), group("a")),
    "EKS in existing subnets": eks(group(subnetIds=["s-1", "s-2", "s-3"]), vpcConfig__subnetIds=["s-1", "s-2", "s-3"]),
    "EKS Auto Mode": eks(computeConfig=AUTO_MODE),
    "EKS Auto Mode with a zonal group": eks(group("a"), computeConfig=AUTO_MODE),
    "EKS with SSH from a bastion": eks(group(remoteAccess={"ec2SshKey": "ops", "sourceSecurityGroupIds": ["sg-1"]})),
    "GKE with a separate pool": gke(gke_pool(), removeDefaultNodePool=True),
    "GKE with its default pool and a zonal pool": gke(gke_pool("b")),
    "GKE with a pool in each zone": gke(*map(gke_pool, "bcd"), removeDefaultNodePool=True),
    "GKE that encrypts all objects": gke(databaseEncryption__state="ALL_OBJECTS_ENCRYPTION_ENABLED"),
    "GKE without IP endpoints": gke(masterAuthorizedNetworksConfig=Absent, controlPlaneEndpointsConfig=DNS_ONLY),
    "GKE Autopilot": gke(enableAutopilot=True, releaseChannel=Absent),
    "AKS Automatic": aks(**AUTOMATIC, agentPoolProfiles=[profile("", count=3)]),
    "AKS with a system pool in each zone": aks(agentPoolProfiles=[profile(zone, count=1) for zone in "123"]),
    "AKS with a zonal user pool": aks(aks_pool("1")),
    "AKS with a log alert": without(
        aks(Declared("azure-native:monitor:ScheduledQueryRule", "errors")), "MetricAlert/api-errors"
    ),
}  # fmt: skip

UNSOUND = {
    "EKS with one zonal group": (eks(group("a")), ZONES),
    "EKS with one node": (eks(group(size=1)), ZONES),
    "EKS with nodes in one existing subnet": (eks(group(subnetIds=["s-1"])), ZONES),
    "EKS in two existing subnets": (eks(vpcConfig__subnetIds=["s-1", "s-2"]), ZONES),
    "EKS with SSH for everyone": (eks(group(remoteAccess={"ec2SshKey": "ops"})), "nobody-has-ssh-from-everywhere"),
    "EKS with nodes in a public subnet": (
        changed(eks(group()), "Subnet/private-a", "mapPublicIpOnLaunch", True), "node-groups-use-private-subnets",
    ),
    "EKS with IMDSv1": (
        eks(aws("ec2", "LaunchTemplate", "lt"), group(launchTemplate={"id": Ref("LaunchTemplate/lt")})), TOKENS,
    ),
    "EKS whose key never rotates": (changed(eks(), "Key/secrets", "enableKeyRotation", False), "keys-rotate"),
    "EKS Auto Mode with an open API": (
        eks(computeConfig=AUTO_MODE, vpcConfig__publicAccessCidrs=Absent), "apis-name-their-clients",
    ),
    "pulumi-eks with public nodes": (
        eks(EKS_COMPONENT, replace(OPEN_MACHINES, parent=EKS_COMPONENT.key)), PUBLIC, ENCRYPTED, TOKENS,
    ),
    "nodes that are administrators": (eks(group(), attachment("AdministratorAccess")), IAM),
    "nodes that own every bucket": (eks(group(), policy(Ref("Role/ng"), "s3:*")), IAM),
    "pipeline that may do everything": (eks(policy("pipeline", "*")), IAM),
    "kubeadm on a plain instance": (eks(aws("ec2", "Instance", "one", userData="kubeadm init")), ENCRYPTED, TOKENS),
    "kubeadm behind a plain load balancer": (eks(*balancer(6443)), "balancers-span-zones", "balancers-refuse-deletion"),
    "GKE with one zonal pool": (gke(gke_pool("b"), removeDefaultNodePool=True), ZONES),
    "GKE with one inline zonal pool": (gke(nodePools=[{"nodeLocations": ["europe-west1-b"]}]), ZONES),
    "GKE whose regional pool is empty": (gke(gke_pool("b"), gke_pool(nodeCount=0), removeDefaultNodePool=True), ZONES),
    "GKE with a public pool": (gke(gke_pool(networkConfig={"enablePrivateNodes": False})), PUBLIC),
    "GKE Autopilot with an open API": (
        gke(enableAutopilot=True, masterAuthorizedNetworksConfig=Absent), "apis-name-their-clients",
    ),
    "AKS with a public pool": (aks(aks_pool("123", enableNodePublicIP=True)), PUBLIC),
    "AKS with one system node": (aks(agentPoolProfiles=[profile("123", count=1)]), ZONES),
    "AKS with applications in one zone": (
        aks(aks_pool("1"), agentPoolProfiles=[profile("123", nodeTaints=["CriticalAddonsOnly=true:NoSchedule"])]),
        ZONES,
    ),
    "AKS Automatic with an open API": (aks(**AUTOMATIC, apiServerAccessProfile=Absent), "apis-name-their-clients"),
}  # fmt: skip
