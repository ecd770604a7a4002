"""Noncompliant programs, at least one for each rule. Each is a compliant program with one change."""

import json
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from tests.support.policy.good import GOOD, TLS_ONLY
from tests.support.policy.programs import Absent, Declared, Program, changed, without


@dataclass(frozen=True)
class Broken:
    """Program that violates exactly one rule."""

    rule: str
    passed: str
    """Name of the compliant program that this program is based on."""
    what: str
    change: Callable[[Program], Program]

    @property
    def program(self) -> Program:
        return self.change(GOOD[self.passed]())

    def __str__(self) -> str:
        return f"{self.rule}: {self.passed}, {self.what}"


def with_property(rule: str, good: str, key: str, path: str, value: Any) -> Broken:
    """Return a case in which one property has another value."""
    description = f"{key} {path}" + (" is gone" if value is Absent else f" = {str(value)[:40]}")
    return Broken(rule, good, description, lambda program: changed(program, key, path, value))


def without_resource(rule: str, good: str, key: str) -> Broken:
    """Return a case in which one resource is missing."""
    return Broken(rule, good, f"no {key}", lambda program: without(program, key))


EKS, AKS, GKE = "Cluster/cluster", "ManagedCluster/cluster", "Cluster/cluster"
PLANE = "ControlPlane/plane"
RULE = "SecurityGroupIngressRule/clients"
EVERYTHING = json.dumps({"Statement": [{"Effect": "Allow", "Action": "*", "Resource": "*"}]})
ALL_OF_S3 = json.dumps({"Statement": {"Effect": "Allow", "Action": ["s3:*"], "Resource": "*"}})
WITH_HTTP = json.dumps({"Statement": [{**TLS_ONLY["Statement"], "Effect": "Allow"}]})  # type: ignore[dict-item]
ANY_SSH = [{"protocol": "tcp", "fromPort": 0, "toPort": 1024, "cidrBlocks": ["0.0.0.0/0"]}]
HALF = [{"protocol": "tcp", "fromPort": 22, "toPort": 22, "cidrBlocks": ["128.0.0.0/1"]}]
SSH_V6 = [{"protocol": "tcp", "fromPort": 22, "toPort": 22, "ipv6CidrBlocks": ["::/0"]}]
ETCD_OPEN = [{"protocol": "tcp", "fromPort": 2379, "toPort": 2380, "cidrBlocks": ["0.0.0.0/0"]}]
NETWORK_CARD = "networkInterfaces[0].accessConfigs"
POOL = "agentPoolProfiles[0]"

UNCHECKED = Declared("azure-native:redhatopenshift:OpenShiftCluster", "other")

TABLE = (
    Broken("cluster-types-are-checked", "aks", "another type", lambda program: {**program, UNCHECKED.key: UNCHECKED}),
    with_property("node-groups-use-private-subnets", "forms", "Subnet/nodes", "mapPublicIpOnLaunch", True),
    with_property("masters-span-zones", "local", PLANE, "masters[2].zone", "zone-b"),
    with_property("hosts-copy-their-backups", "local", PLANE, "backupBucket", False),
    with_property("every-member-zone-has-a-master", "local", PLANE, "members[3].zone", "zone-d"),
    with_property("machines-stand-where-declared", "local", "MachineGroup/masters", "slots[2].zone", "zone-x"),
    with_property("machines-stand-where-declared", "aws", "Subnet/private-c", "availabilityZone", "eu-west-1b"),
    with_property("clusters-span-zones", "eks", "Subnet/private-c", "availabilityZone", "eu-west-1b"),
    with_property("clusters-span-zones", "aks", AKS, f"{POOL}.availabilityZones", ["1"]),
    with_property("clusters-span-zones", "gke", GKE, "location", "europe-west1-b"),
    with_property("clusters-span-zones", "gke", GKE, "nodeLocations", ["europe-west1-b", "europe-west1-c"]),
    with_property("control-planes-declare-themselves", "local", PLANE, "scenario", "prod"),
    with_property("kubernetes-gets-security-fixes", "aws", PLANE, "kubernetesVersion", "1.30.14"),
    with_property("workers-keep-the-version-skew", "local", PLANE, "workersVersion", "1.99.0"),
    with_property("workers-keep-the-version-skew", "aws", PLANE, "workersVersion", "1.30.14"),
    with_property("members-are-odd", "local", PLANE, "members[4]", Absent),
    with_property("no-zone-holds-a-majority", "local", PLANE, "members[2].zone", "zone-a"),
    with_property("critical-has-five-machines", "local", PLANE, "externalEtcd", False),
    with_property("elections-outlast-heartbeats", "local", PLANE, "etcd.electionMs", 160),
    with_property("flags-keep-the-cluster-available", "aws", PLANE, "configuration.scheduler.leader-elect", "false"),
    with_property("flags-keep-the-cluster-secure", "aws", PLANE, "configuration.kubelet.readOnlyPort", 10255),
    with_property("pods-cannot-take-their-nodes", "aws", PLANE, "podSecurity", ""),
    with_property("member-volumes-are-fast", "aws", "Volume/master-1", "type", "gp2"),
    with_property("member-volumes-are-fast", "aws", "Volume/master-1", "iops", 1000),
    with_property("member-volumes-are-fast", "beside", "Disk/gcp-etcd-1", "type", "pd-standard"),
    with_property("member-volumes-hold-the-quota", "local", "Volume/member-1", "sizeMb", 8192),
    with_property("member-volumes-hold-the-quota", "aws", "Volume/master-1", "size", 8),
    with_property("member-volumes-are-protected", "local", "Volume/member-1", "protect", False),
    with_property("member-volumes-are-protected", "aws", "Volume/master-1", "protect", False),
    with_property("snapshots-keep-the-pace", "local", PLANE, "snapshots.intervalSeconds", 900),
    with_property("snapshots-keep-the-pace", "aws", PLANE, "snapshots", Absent),
    with_property("snapshots-are-kept", "aws", PLANE, "snapshots.keptSeconds", 86400),
    with_property("snapshots-are-locked", "local", PLANE, "snapshots.locked", False),
    with_property("snapshot-buckets-outlive-the-stack", "local", "Bucket/plane", "protect", False),
    with_property("snapshot-buckets-outlive-the-stack", "aws", "Bucket/plane", "forceDestroy", True),
    without_resource("snapshot-buckets-keep-versions", "aws", "BucketVersioning/plane"),
    with_property("snapshot-buckets-keep-versions", "beside", "Bucket/etcd-snapshots", "versioning.enabled", False),
    with_property(
        "snapshot-buckets-keep-versions", "beside", "BlobServiceProperties/etcdsnapshots", "isVersioningEnabled", False
    ),
    without_resource("snapshot-buckets-refuse-plain-http", "aws", "BucketPolicy/plane"),
    with_property("snapshot-buckets-refuse-plain-http", "aws", "BucketPolicy/plane", "policy", WITH_HTTP),
    with_property(
        "snapshot-buckets-refuse-plain-http", "beside", "StorageAccount/etcdsnapshots", "enableHttpsTrafficOnly", False
    ),
    with_property("nobody-has-ssh-from-everywhere", "beside", "SecurityGroup/bastion", "ingress", ANY_SSH),
    with_property("nobody-has-ssh-from-everywhere", "beside", "SecurityGroup/bastion", "ingress", HALF),
    with_property("nobody-has-ssh-from-everywhere", "beside", "SecurityGroup/bastion", "ingress", SSH_V6),
    with_property("etcd-is-not-exposed", "beside", "SecurityGroup/bastion", "ingress", ETCD_OPEN),
    with_property("apis-name-their-clients", "aws", RULE, "cidrIpv4", "0.0.0.0/0"),
    with_property("apis-name-their-clients", "aws", PLANE, "loadBalancer.public", True),
    with_property("apis-name-their-clients", "eks", EKS, "vpcConfig.publicAccessCidrs", Absent),
    with_property("apis-name-their-clients", "aks", AKS, "apiServerAccessProfile", Absent),
    with_property("apis-name-their-clients", "gke", GKE, "masterAuthorizedNetworksConfig", Absent),
    with_property("apis-name-their-clients", "beside", "Firewall/api", "sourceRanges", ["0.0.0.0/0"]),
    with_property(
        "apis-name-their-clients", "beside", "NetworkSecurityGroup/masters", "securityRules[0].sourceAddressPrefix", "*"
    ),
    with_property("nodes-reach-the-api-in-private", "eks", EKS, "vpcConfig.endpointPrivateAccess", False),
    with_property("nodes-reach-the-api-in-private", "gke", GKE, "privateClusterConfig", Absent),
    with_property(
        "machines-have-no-public-address",
        "aws",
        "LaunchTemplate/masters",
        "networkInterfaces[0].associatePublicIpAddress",
        "true",
    ),
    with_property("machines-have-no-public-address", "aks", AKS, f"{POOL}.enableNodePublicIP", True),
    without_resource("snapshot-buckets-are-private", "aws", "BucketPublicAccessBlock/plane"),
    with_property(
        "snapshot-buckets-are-private", "beside", "Bucket/etcd-snapshots", "publicAccessPrevention", "inherited"
    ),
    with_property(
        "snapshot-buckets-are-private", "beside", "StorageAccount/etcdsnapshots", "allowBlobPublicAccess", True
    ),
    with_property("volumes-are-encrypted", "aws", "Volume/master-1", "encrypted", False),
    with_property(
        "volumes-are-encrypted", "aws", "LaunchTemplate/masters", "blockDeviceMappings[0].ebs.encrypted", Absent
    ),
    with_property("cluster-secrets-have-their-own-key", "eks", EKS, "encryptionConfig", Absent),
    with_property("cluster-secrets-have-their-own-key", "aks", AKS, "securityProfile", Absent),
    with_property("cluster-secrets-have-their-own-key", "gke", GKE, "databaseEncryption.state", "DECRYPTED"),
    with_property("stored-secrets-have-their-own-key", "aws", "Secret/etcd-peer-ca", "kmsKeyId", Absent),
    with_property("keys-rotate", "aws", "Key/plane", "enableKeyRotation", False),
    with_property("keys-rotate", "gke", "CryptoKey/secrets", "rotationPeriod", Absent),
    with_property("no-policy-allows-everything", "aws", "RolePolicy/masters", "policy", EVERYTHING),
    with_property("no-policy-allows-everything", "aws", "RolePolicy/masters", "policy", ALL_OF_S3),
    with_property("no-policy-allows-everything", "beside", "RoleDefinition/masters", "permissions[0].actions", ["*"]),
    with_property("no-policy-allows-everything", "beside", "IAMMember/masters", "role", "roles/editor"),
    with_property(
        "machines-demand-metadata-tokens", "aws", "LaunchTemplate/masters", "metadataOptions.httpTokens", "optional"
    ),
    with_property("clusters-know-who-connects", "aks", AKS, "disableLocalAccounts", Absent),
    with_property(
        "clusters-know-who-connects", "gke", GKE, "masterAuth.clientCertificateConfig.issueClientCertificate", True
    ),
    with_property("secrets-have-few-readers", "local", "Secret/etcd-peer-ca", "readers", ["member", "master"]),
    with_property("secrets-have-few-readers", "local", "Secret/etcd-peer-ca", "readers", ["balancer"]),
    with_property("health-checks-ask-for-readiness", "local", PLANE, "loadBalancer.healthCheck.path", "/livez"),
    with_property("health-checks-ask-for-readiness", "aws", "TargetGroup/plane", "healthCheck.protocol", "TCP"),
    with_property("health-checks-ask-for-readiness", "aws", "TargetGroup/plane", "healthCheck.protocol", "HTTP"),
    with_property("health-checks-ask-for-readiness", "beside", "LoadBalancer/api", "probes[0].protocol", "Tcp"),
    with_property(
        "health-checks-ask-for-readiness", "beside", "RegionHealthCheck/api", "httpsHealthCheck.requestPath", "/"
    ),
    with_property("dead-masters-leave-in-time", "aws", "TargetGroup/plane", "healthCheck.unhealthyThreshold", 3),
    with_property("dead-masters-leave-in-time", "beside", "RegionHealthCheck/api", "checkIntervalSec", 6),
    with_property("shutdowns-outlast-health-checks", "local", PLANE, "shutdownDelaySeconds", 1),
    with_property("shutdowns-outlast-health-checks", "local", PLANE, "gracePeriodSeconds", 5),
    with_property("several-masters-have-a-balancer", "local", PLANE, "loadBalancer", Absent),
    with_property("balancers-span-zones", "local", "MachineGroup/balancers", "slots[1].zone", "zone-a"),
    with_property("balancers-span-zones", "aws", "LoadBalancer/plane", "enableCrossZoneLoadBalancing", Absent),
    with_property("balancers-span-zones", "beside", "LoadBalancer/api", "sku.name", "Basic"),
    with_property("balancers-span-zones", "aks", AKS, "networkProfile.loadBalancerSku", "Basic"),
    with_property("balancers-refuse-deletion", "aws", "LoadBalancer/plane", "enableDeletionProtection", False),
    with_property("groups-trust-the-machines-own-check", "aws", "Group/masters", "healthCheckType", "ELB"),
    with_property("what-cannot-be-remade-refuses-deletion", "eks", EKS, "deletionProtection", Absent),
    with_property("what-cannot-be-remade-refuses-deletion", "aks", AKS, "protect", False),
    with_property("what-cannot-be-remade-refuses-deletion", "gke", GKE, "deletionProtection", False),
    with_property("what-cannot-be-remade-refuses-deletion", "aws", "Key/plane", "protect", False),
    with_property("clusters-leave-a-sick-zone", "eks", EKS, "zonalShiftConfig", Absent),
    with_property("clusters-have-an-uptime-agreement", "aks", AKS, "sku.tier", "Free"),
    with_property("clusters-follow-a-release-channel", "aks", AKS, "autoUpgradeProfile.upgradeChannel", "none"),
    with_property("clusters-follow-a-release-channel", "gke", GKE, "releaseChannel", Absent),
    with_property("clusters-log-the-control-plane", "eks", EKS, "enabledClusterLogTypes", ["api"]),
    without_resource("clusters-log-the-control-plane", "aks", "DiagnosticSetting/logs"),
    with_property("clusters-log-the-control-plane", "gke", GKE, "loggingConfig.enableComponents", ["WORKLOADS"]),
    with_property("clusters-report-metrics", "aks", AKS, "azureMonitorProfile", Absent),
    with_property("clusters-report-metrics", "gke", GKE, "monitoringConfig", Absent),
    without_resource("somebody-is-told", "eks", "MetricAlarm/api-errors"),
    without_resource("somebody-is-told", "aks", "MetricAlert/api-errors"),
    without_resource("somebody-is-told", "gke", "AlertPolicy/api-errors"),
    without_resource("somebody-is-told", "aws", "MetricAlarm/healthy-masters"),
    without_resource("snapshot-buckets-keep-versions", "forms", "BucketVersioningV2/backups"),
    without_resource("snapshot-buckets-are-private", "forms", "BucketPublicAccessBlock/backups"),
    with_property(
        "snapshot-buckets-are-private", "forms", "BucketPublicAccessBlock/backups", "ignorePublicAcls", False
    ),
    with_property(
        "snapshot-buckets-refuse-plain-http", "forms", "BucketPolicy/backups", "policy.Statement[0].Effect", "Allow"
    ),
    with_property("machines-demand-metadata-tokens", "forms", "Instance/master", "metadataOptions", Absent),
    with_property("volumes-are-encrypted", "forms", "Instance/master", "rootBlockDevice", Absent),
    with_property("machines-have-no-public-address", "forms", "Instance/master", "associatePublicIpAddress", True),
    with_property("apis-name-their-clients", "forms", "SecurityGroupRule/clients", "cidrBlocks", ["0.0.0.0/0"]),
    with_property("apis-name-their-clients", "forms", "SecurityRule/clients", "sourceAddressPrefixes", ["Internet"]),
    with_property("no-policy-allows-everything", "forms", "Policy/read", "policy", EVERYTHING),
    with_property("no-policy-allows-everything", "forms", "UserPolicy/read", "policy", EVERYTHING),
    with_property("no-policy-allows-everything", "forms", "GroupPolicy/read", "policy", EVERYTHING),
    with_property("no-policy-allows-everything", "forms", "Role/read", "inlinePolicies[0].policy", EVERYTHING),
    with_property("no-policy-allows-everything", "forms", "IAMBinding/masters", "role", "roles/owner"),
    with_property("stored-secrets-have-their-own-key", "forms", "Parameter/token", "keyId", Absent),
    with_property("balancers-span-zones", "forms", "PublicIPAddress/api", "sku.name", "Basic"),
    with_property(
        "health-checks-ask-for-readiness", "forms", "HealthCheck/api", "httpsHealthCheck.requestPath", "/healthz"
    ),
    with_property("machines-have-no-public-address", "forms", "InstanceTemplate/masters", NETWORK_CARD, [{}]),
    with_property(
        "groups-trust-the-machines-own-check", "forms", "InstanceGroupManager/member-1", "autoHealingPolicies", {"a": 1}
    ),
    with_property(
        "groups-trust-the-machines-own-check", "forms", "RegionInstanceGroupManager/masters", "autoHealingPolicies", [1]
    ),
    with_property(
        "replicas-keep-apart", "workloads", "Deployment/coredns", "spec.template.spec.topologySpreadConstraints", []
    ),
    without_resource("replicas-have-a-disruption-budget", "workloads", "PodDisruptionBudget/coredns"),
    with_property("replicas-keep-apart", "workloads", "Deployment/coredns", "spec.template.spec", {}),
)
