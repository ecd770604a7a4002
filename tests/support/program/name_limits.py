"""The clouds' limits on resource names."""

LETTERS = r"[A-Za-z][A-Za-z0-9-]*"
TAKEN = {
    # Elastic Load Balancing, IAM, EKS, AWS Backup, Amazon S3: the references of their APIs
    "aws:lb/loadBalancer:LoadBalancer": (32, r"(?!internal-)[A-Za-z0-9][A-Za-z0-9-]*"),
    "aws:lb/targetGroup:TargetGroup": (32, LETTERS),
    "aws:iam/role:Role": (64, r"[\w+=,.@-]+"),
    "aws:iam/instanceProfile:InstanceProfile": (128, r"[\w+=,.@-]+"),
    "aws:eks/cluster:Cluster": (100, r"[0-9A-Za-z][A-Za-z0-9_-]*"),
    "aws:eks/nodeGroup:NodeGroup": (63, r"[0-9A-Za-z][A-Za-z0-9_-]*"),
    "aws:backup/vault:Vault": (50, r"[a-zA-Z0-9_-]{2,}"),
    "aws:s3/bucket:Bucket": (63, r"[a-z0-9][a-z0-9-]+"),
    "aws:ec2/launchTemplate:LaunchTemplate": (125, r"[a-zA-Z0-9().\-/_]{3,}"),
    # "Naming rules and restrictions for Azure resources"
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
    # container v1, compute v1, iam v1
    "gcp:container/cluster:Cluster": (40, r"[a-z]([-a-z0-9]*[a-z0-9])?"),
    "gcp:container/nodePool:NodePool": (40, r"[a-z]([-a-z0-9]*[a-z0-9])?"),
    "gcp:compute/network:Network": (63, r"[a-z]([-a-z0-9]*[a-z0-9])?"),
    "gcp:compute/subnetwork:Subnetwork": (63, r"[a-z]([-a-z0-9]*[a-z0-9])?"),
    "gcp:compute/routerNat:RouterNat": (63, r"[a-z]([-a-z0-9]*[a-z0-9])?"),
    "gcp:kms/keyRing:KeyRing": (63, r"[a-zA-Z0-9_-]+"),
    "gcp:pubsub/topic:Topic": (255, r"(?!goog)[A-Za-z][\w.~+%-]+"),
}
"""Type of a resource → what its cloud takes as a name: how long, and how."""
GIVEN = {
    "azure-native:containerservice:ManagedCluster": ("dnsPrefix", 54, r"[a-zA-Z0-9]([a-zA-Z0-9-]*[a-zA-Z0-9])?"),
    "azure-native:monitor:ActionGroup": ("groupShortName", 12, r".+"),
    "gcp:serviceaccount/account:Account": ("accountId", 30, r"[a-z]([-a-z0-9]*[a-z0-9])"),
}
"""The same of what the program itself names."""
