"""Map Pulumi resource types and properties to CloudFormation. Names that differ only by case, a plural or the resource
name as a prefix are matched automatically and are not listed.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field


@dataclass(frozen=True)
class Counterpart:
    """The CloudFormation resource type that corresponds to a Pulumi type."""

    type: str
    within: str = ""
    """CloudFormation property that contains most of the other properties."""
    spelt: Mapping[str, str] = field(default_factory=dict)
    """Map from a Pulumi path to a CloudFormation path, relative to the containing object. Paths omit list indexes."""
    added: Mapping[str, str] = field(default_factory=dict)
    """Map from a CloudFormation path to the value that the official provider adds by itself."""


BUCKET = "AWS::S3::Bucket"
BALANCING = "AWS::ElasticLoadBalancingV2"

COUNTERPARTS = {
    "arczonalshift:ZonalAutoshiftConfiguration": Counterpart(
        "AWS::ARCZonalShift::ZonalAutoshiftConfiguration",
        "PracticeRunConfiguration",
        {"resourceArn": "ResourceIdentifier"},
    ),
    "autoscaling:Group": Counterpart(
        "AWS::AutoScaling::AutoScalingGroup",
        spelt={
            "enabledMetrics": "MetricsCollection.Metrics",
            "initialLifecycleHooks": "LifecycleHookSpecificationList",
            "initialLifecycleHooks.name": "LifecycleHookName",
            "launchTemplate.id": "LaunchTemplateId",
            "metricsGranularity": "MetricsCollection.Granularity",
        },
    ),
    "autoscaling:LifecycleHook": Counterpart("AWS::AutoScaling::LifecycleHook"),
    "backup:Plan": Counterpart(
        "AWS::Backup::BackupPlan",
        "BackupPlan",
        {
            "rules": "BackupPlan.BackupPlanRule",
            "rules.completionWindow": "CompletionWindowMinutes",
            "rules.lifecycle.deleteAfter": "DeleteAfterDays",
            "rules.schedule": "ScheduleExpression",
            "rules.startWindow": "StartWindowMinutes",
            "rules.targetVaultName": "TargetBackupVault",
        },
    ),
    "backup:Selection": Counterpart("AWS::Backup::BackupSelection", "BackupSelection", {"planId": "BackupPlanId"}),
    "backup:Vault": Counterpart("AWS::Backup::BackupVault", spelt={"kmsKeyArn": "EncryptionKeyArn"}),
    "backup:VaultLockConfiguration": Counterpart("AWS::Backup::BackupVault", "LockConfiguration"),
    "cloudfront:Distribution": Counterpart(
        "AWS::CloudFront::Distribution",
        "DistributionConfig",
        {"origins.originId": "Id"},
        added={"DistributionConfig.Origins.S3OriginConfig.OriginAccessIdentity": ""},
    ),
    "cloudfront:OriginAccessControl": Counterpart("AWS::CloudFront::OriginAccessControl", "OriginAccessControlConfig"),
    "cloudwatch:Dashboard": Counterpart("AWS::CloudWatch::Dashboard"),
    "cloudwatch:LogGroup": Counterpart("AWS::Logs::LogGroup"),
    "cloudwatch:MetricAlarm": Counterpart(
        "AWS::CloudWatch::Alarm",
        spelt={
            "metricQueries": "Metrics",
            "metricQueries.metric": "MetricStat",
            "metricQueries.metric.dimensions": "Metric.Dimensions",
            "metricQueries.metric.metricName": "Metric.MetricName",
            "metricQueries.metric.namespace": "Metric.Namespace",
        },
    ),
    "ebs:Volume": Counterpart("AWS::EC2::Volume"),
    "ec2:Eip": Counterpart("AWS::EC2::EIP"),
    "ec2:FlowLog": Counterpart(
        "AWS::EC2::FlowLog",
        spelt={"iamRoleArn": "DeliverLogsPermissionArn", "vpcId": "ResourceId"},
        added={"ResourceType": "VPC"},
    ),
    "ec2:InternetGateway": Counterpart("AWS::EC2::InternetGateway"),
    "ec2:LaunchTemplate": Counterpart(
        "AWS::EC2::LaunchTemplate",
        "LaunchTemplateData",
        {"tags": "TagSpecifications.Tags", "vpcSecurityGroupIds": "LaunchTemplateData.SecurityGroupIds"},
    ),
    "ec2:NetworkInterface": Counterpart("AWS::EC2::NetworkInterface", spelt={"securityGroups": "GroupSet"}),
    "ec2:NatGateway": Counterpart("AWS::EC2::NatGateway"),
    "ec2:Route": Counterpart("AWS::EC2::Route"),
    "ec2:RouteTable": Counterpart("AWS::EC2::RouteTable"),
    "ec2:RouteTableAssociation": Counterpart("AWS::EC2::SubnetRouteTableAssociation"),
    "ec2:SecurityGroup": Counterpart(
        "AWS::EC2::SecurityGroup",
        spelt={
            "description": "GroupDescription",
            "ingress": "SecurityGroupIngress",
            "ingress.cidrBlocks": "CidrIp",
            "ingress.protocol": "IpProtocol",
            "name": "GroupName",
        },
    ),
    "ec2:Subnet": Counterpart("AWS::EC2::Subnet"),
    "ec2:Vpc": Counterpart("AWS::EC2::VPC"),
    "ec2:VpcEndpoint": Counterpart("AWS::EC2::VPCEndpoint"),
    "eks:AccessEntry": Counterpart("AWS::EKS::AccessEntry"),
    "eks:AccessPolicyAssociation": Counterpart("AWS::EKS::AccessEntry", "AccessPolicies"),
    "eks:Addon": Counterpart("AWS::EKS::Addon", spelt={"resolveConflictsOnCreate": "ResolveConflicts"}),
    "eks:Cluster": Counterpart(
        "AWS::EKS::Cluster",
        spelt={"enabledClusterLogTypes": "Logging.ClusterLogging.EnabledTypes.Type", "vpcConfig": "ResourcesVpcConfig"},
    ),
    "eks:NodeGroup": Counterpart("AWS::EKS::Nodegroup", spelt={"nodeRoleArn": "NodeRole", "subnetIds": "Subnets"}),
    "iam:InstanceProfile": Counterpart("AWS::IAM::InstanceProfile"),
    "iam:OpenIdConnectProvider": Counterpart("AWS::IAM::OIDCProvider"),
    "iam:Role": Counterpart("AWS::IAM::Role", spelt={"assumeRolePolicy": "AssumeRolePolicyDocument"}),
    "iam:RolePolicy": Counterpart(
        "AWS::IAM::RolePolicy", spelt={"name": "PolicyName", "policy": "PolicyDocument", "role": "RoleName"}
    ),
    "kms:Alias": Counterpart("AWS::KMS::Alias"),
    "kms:Key": Counterpart(
        "AWS::KMS::Key", spelt={"deletionWindowInDays": "PendingWindowInDays", "policy": "KeyPolicy"}
    ),
    "lb:Listener": Counterpart(f"{BALANCING}::Listener", spelt={"certificateArn": "Certificates.CertificateArn"}),
    "lb:LoadBalancer": Counterpart(f"{BALANCING}::LoadBalancer", spelt={"loadBalancerType": "Type"}),
    "lb:TargetGroup": Counterpart(
        f"{BALANCING}::TargetGroup",
        spelt={
            "healthCheck.healthyThreshold": "HealthyThresholdCount",
            "healthCheck.interval": "HealthCheckIntervalSeconds",
            "healthCheck.matcher": "Matcher.HttpCode",
            "healthCheck.port": "HealthCheckPort",
            "healthCheck.timeout": "HealthCheckTimeoutSeconds",
            "healthCheck.unhealthyThreshold": "UnhealthyThresholdCount",
        },
    ),
    "route53:HealthCheck": Counterpart(
        "AWS::Route53::HealthCheck",
        "HealthCheckConfig",
        {"fqdn": "HealthCheckConfig.FullyQualifiedDomainName", "tags": "HealthCheckTags"},
    ),
    "route53:Record": Counterpart(
        "AWS::Route53::RecordSet",
        spelt={
            "aliases": "AliasTarget",
            "aliases.name": "DNSName",
            "aliases.zoneId": "HostedZoneId",
            "failoverRoutingPolicies.type": "Failover",
            "records": "ResourceRecords",
            "zoneId": "HostedZoneId",
        },
    ),
    "route53:Zone": Counterpart("AWS::Route53::HostedZone", "HostedZoneConfig", added={"VPCs.VPCRegion": "eu-west-1"}),
    "s3:Bucket": Counterpart(BUCKET),
    "s3:BucketLifecycleConfiguration": Counterpart(
        BUCKET,
        "LifecycleConfiguration",
        {
            "rules.filter.prefix": "Prefix",
            "rules.expiration.days": "ExpirationInDays",
        },
    ),
    "s3:BucketMetric": Counterpart(
        BUCKET,
        "MetricsConfigurations",
        {"filter.prefix": "MetricsConfigurations.Prefix", "name": "MetricsConfigurations.Id"},
    ),
    "s3:BucketOwnershipControls": Counterpart(BUCKET, "OwnershipControls", {"rule": "OwnershipControls.Rules"}),
    "s3:BucketPolicy": Counterpart("AWS::S3::BucketPolicy", spelt={"policy": "PolicyDocument"}),
    "s3:BucketPublicAccessBlock": Counterpart(BUCKET, "PublicAccessBlockConfiguration"),
    # In Pulumi, versioning is a resource of its own. test_backup_copy.py checks that the replication waits for it.
    "s3:BucketReplicationConfig": Counterpart(
        BUCKET, "ReplicationConfiguration", added={"VersioningConfiguration.Status": "Enabled"}
    ),
    "s3:BucketServerSideEncryptionConfiguration": Counterpart(
        BUCKET,
        "BucketEncryption",
        {
            "rules": "BucketEncryption.ServerSideEncryptionConfiguration",
            "rules.applyServerSideEncryptionByDefault": "ServerSideEncryptionByDefault",
        },
    ),
    "s3:BucketVersioning": Counterpart(BUCKET),
    "secretsmanager:Secret": Counterpart("AWS::SecretsManager::Secret"),
    "sns:Topic": Counterpart("AWS::SNS::Topic"),
    "vpc:SecurityGroupEgressRule": Counterpart(
        "AWS::EC2::SecurityGroupEgress",
        spelt={
            "cidrIpv4": "CidrIp",
            "prefixListId": "DestinationPrefixListId",
            "referencedSecurityGroupId": "DestinationSecurityGroupId",
            "securityGroupId": "GroupId",
        },
    ),
    "vpc:SecurityGroupIngressRule": Counterpart(
        "AWS::EC2::SecurityGroupIngress",
        spelt={
            "cidrIpv4": "CidrIp",
            "prefixListId": "SourcePrefixListId",
            "referencedSecurityGroupId": "SourceSecurityGroupId",
            "securityGroupId": "GroupId",
        },
    ),
}
