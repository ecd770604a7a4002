"""Compliant resources in alternative forms: older resource types, inline policies and GCP instance groups."""

import json

from tests.support.policy.programs import Declared, Program, Ref, program

READ = json.dumps({"Statement": [{"Effect": "Allow", "Action": "s3:GetObject", "Resource": "*"}]})


def forms() -> Program:
    """Return every resource type that the rules check and that the other compliant programs lack."""
    bucket = Declared(
        "aws:s3/bucketV2:BucketV2", "backups", {"bucket": "my-backups", "tags": {"for": "etcd"}}, protect=True
    )
    flags = ("blockPublicAcls", "blockPublicPolicy", "ignorePublicAcls", "restrictPublicBuckets")
    deny_http = {"Effect": "Deny", "Action": "s3:*", "Condition": {"Bool": {"aws:SecureTransport": False}}}
    return program(
        bucket,
        # These resources refer to the bucket by its literal name, not by an output.
        Declared(
            "aws:s3/bucketVersioningV2:BucketVersioningV2",
            "backups",
            {"bucket": "my-backups", "versioningConfiguration": {"status": "Enabled"}},
        ),
        Declared(
            "aws:s3/bucketPublicAccessBlock:BucketPublicAccessBlock",
            "backups",
            {"bucket": "my-backups", **dict.fromkeys(flags, True)},
        ),
        Declared(
            "aws:s3/bucketPolicy:BucketPolicy",
            "backups",
            {"bucket": "my-backups", "policy": {"Statement": [deny_http]}},
        ),
        Declared(
            "aws:ec2/instance:Instance",
            "master",
            {
                "metadataOptions": {"httpTokens": "required"},
                "rootBlockDevice": {"encrypted": True},
                "associatePublicIpAddress": False,
            },
        ),
        Declared(
            "aws:ec2/securityGroupRule:SecurityGroupRule",
            "clients",
            {"type": "ingress", "protocol": "tcp", "fromPort": 6443, "toPort": 6443, "cidrBlocks": ["10.0.0.0/8"]},
        ),
        *(
            Declared(f"aws:iam/{kind[0].lower()}{kind[1:]}:{kind}", "read", {"policy": READ})
            for kind in ("Policy", "UserPolicy", "GroupPolicy")
        ),
        Declared("aws:iam/role:Role", "read", {"inlinePolicies": [{"name": "read", "policy": READ}]}),
        Declared(
            "aws:ssm/parameter:Parameter",
            "token",
            {"name": "etcd-token", "type": "SecureString", "keyId": Ref("Key/ours")},
        ),
        Declared("aws:kms/key:Key", "ours", {"enableKeyRotation": True}, protect=True),
        Declared("azure-native:network:PublicIPAddress", "api", {"tags": {"for": "etcd"}, "sku": {"name": "Standard"}}),
        Declared(
            "azure-native:network/v20240501:SecurityRule",
            "clients",
            {
                "direction": "Inbound",
                "access": "Allow",
                "protocol": "Tcp",
                "destinationPortRanges": ["443", "6443"],
                "sourceAddressPrefixes": ["203.0.113.0/24"],
            },
        ),
        Declared(
            "azure-native:containerservice:AgentPool",
            "more",
            {"resourceName": "somewhere-else", "mode": "System", "availabilityZones": ["1"]},
        ),
        Declared(
            "gcp:compute/healthCheck:HealthCheck",
            "api",
            {
                "checkIntervalSec": 2,
                "unhealthyThreshold": 2,
                "httpsHealthCheck": {"port": 6443, "requestPath": "/readyz"},
            },
        ),
        Declared(
            "gcp:compute/instanceTemplate:InstanceTemplate",
            "masters",
            {"networkInterfaces": [{"subnetwork": "masters"}]},
        ),
        Declared(
            "aws:ec2/launchConfiguration:LaunchConfiguration",
            "nodes",
            {"metadataOptions": {"httpTokens": "required"}, "rootBlockDevice": {"encrypted": True}},
        ),
        Declared("aws:ec2/subnet:Subnet", "nodes"),
        Declared("aws:eks/nodeGroup:NodeGroup", "nodes", {"subnetIds": [Ref("Subnet/nodes")]}),
        Declared("aws:iam/rolePolicyAttachment:RolePolicyAttachment", "read", {"policyArn": Ref("Policy/read")}),
        Declared("gcp:container/nodePool:NodePool", "nodes"),
        *machine_groups(),
        Declared("gcp:projects/iAMBinding:IAMBinding", "masters", {"role": "roles/compute.viewer"}),
        Declared("kubernetes:apps/v1:StatefulSet", "one", {"spec": {"replicas": 1}}),
    )


def machine_groups() -> list[Declared]:
    """Return GCP instance groups under a managed control plane, which declares no etcd members."""
    plane = Declared("kube-ha:gcp:ControlPlane", "plane", {"scenario": "production", "controlPlane": "managed"})
    return [
        plane,
        Declared("gcp:compute/instanceGroupManager:InstanceGroupManager", "member-1", {}, plane.key),
        Declared("gcp:compute/regionInstanceGroupManager:RegionInstanceGroupManager", "masters", {}, plane.key),
        Declared("gcp:monitoring/alertPolicy:AlertPolicy", "healthy-masters", {}, plane.key),
    ]
