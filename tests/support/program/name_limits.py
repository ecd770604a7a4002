"""The clouds' limits on resource names."""

LETTERS = r"[A-Za-z][A-Za-z0-9-]*"
NAME_LIMITS = {
    # Source: the API references of Elastic Load Balancing, IAM, EKS, AWS Backup and Amazon S3.
    "aws:lb/loadBalancer:LoadBalancer": (32, r"(?!internal-)[A-Za-z0-9][A-Za-z0-9-]*"),
    "aws:lb/targetGroup:TargetGroup": (32, LETTERS),
    "aws:iam/role:Role": (64, r"[\w+=,.@-]+"),
    "aws:iam/instanceProfile:InstanceProfile": (128, r"[\w+=,.@-]+"),
    "aws:eks/cluster:Cluster": (100, r"[0-9A-Za-z][A-Za-z0-9_-]*"),
    "aws:eks/nodeGroup:NodeGroup": (63, r"[0-9A-Za-z][A-Za-z0-9_-]*"),
    "aws:backup/vault:Vault": (50, r"[a-zA-Z0-9_-]{2,}"),
    "aws:s3/bucket:Bucket": (63, r"[a-z0-9][a-z0-9-]+"),
    "aws:ec2/launchTemplate:LaunchTemplate": (125, r"[a-zA-Z0-9().\-/_]{3,}"),
    # Source: pulumi-aws, which refuses to generate longer names.
    "aws:sns/topic:Topic": (80, r"[\w-]+"),
    # Source: "Naming rules and restrictions for Azure resources".
    "azure-native:resources:ResourceGroup": (90, LETTERS),
    "azure-native:containerservice:ManagedCluster": (63, LETTERS),
    "azure-native:keyvault:Vault": (24, r"(?!.*--)[a-zA-Z][a-zA-Z0-9-]+"),
    "azure-native:storage:StorageAccount": (24, r"[a-z0-9]{3,}"),
    "azure-native:dataprotection:BackupVault": (50, LETTERS),
    "azure-native:monitor:AzureMonitorWorkspace": (44, LETTERS),
    "azure-native:monitor:DataCollectionEndpoint": (44, LETTERS),
    "azure-native:monitor:DataCollectionRule": (64, LETTERS),
    "azure-native:operationalinsights:Workspace": (63, LETTERS),
    "azure-native:compute:DiskEncryptionSet": (80, LETTERS),
    "azure-native:network:VirtualNetwork": (64, LETTERS),
    # Source: the API references of container v1, compute v1 and iam v1.
    "gcp:container/cluster:Cluster": (40, r"[a-z]([-a-z0-9]*[a-z0-9])?"),
    "gcp:container/nodePool:NodePool": (40, r"[a-z]([-a-z0-9]*[a-z0-9])?"),
    "gcp:compute/network:Network": (63, r"[a-z]([-a-z0-9]*[a-z0-9])?"),
    "gcp:compute/subnetwork:Subnetwork": (63, r"[a-z]([-a-z0-9]*[a-z0-9])?"),
    "gcp:compute/routerNat:RouterNat": (63, r"[a-z]([-a-z0-9]*[a-z0-9])?"),
    "gcp:kms/keyRing:KeyRing": (63, r"[a-zA-Z0-9_-]+"),
    "gcp:pubsub/topic:Topic": (255, r"(?!goog)[A-Za-z][\w.~+%-]+"),
}
"""Maximum length and pattern of the name, by resource type."""
EXPLICIT_NAME_LIMITS = {
    "azure-native:containerservice:ManagedCluster": ("dnsPrefix", 54, r"[a-zA-Z0-9]([a-zA-Z0-9-]*[a-zA-Z0-9])?"),
    "azure-native:monitor:ActionGroup": ("groupShortName", 12, r".+"),
    "gcp:serviceaccount/account:Account": ("accountId", 30, r"[a-z]([-a-z0-9]*[a-z0-9])"),
}
"""Input, maximum length and pattern of names that the program sets explicitly, by resource type."""
