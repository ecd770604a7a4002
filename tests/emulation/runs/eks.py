"""Emulated run for EKS."""

import secrets
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any, Final

from kube_ha.cli.acceptance.steps import CheckError, Operation
from kube_ha.cli.clouds.aws import leftovers
from kube_ha.components.aws.managed.availability_settings import AVAILABILITY_SETTINGS
from kube_ha.components.aws.managed.cluster import LOGS
from kube_ha.control_plane.node_pools import node_pools
from kube_ha.settings.plans.managed import MANAGED_PLANS
from kube_ha.settings.stack import Settings
from kube_ha.settings.versions.kubernetes_version import CHECKS
from tests.emulation.providers.aws.connection import ENDPOINT_VARIABLE, Aws
from tests.emulation.runs.emulated_aws import EmulatedAws
from tests.emulation.runs.emulation import emulator
from tests.emulation.runs.inspection import Inspection
from tests.emulation.runs.project import Project
from tests.emulation.runs.scene import WORKERS
from tests.emulation.runs.second_year import ADMINISTRATORS

OFFICE: Final = "9.9.9.0/24"
"""A public CIDR range, because EKS rejects private ranges for a public endpoint."""
DOMAIN: Final = "example.com"

NOT_ENFORCED: Final = (
    "IAM permissions and policy conditions: every request uses the account owner's credentials",
    "account quotas and capacity, and which versions and add-ons EKS offers",
    "a cluster's deletion protection, tier, zonal shift, upgrade policy and node repair: the emulator does"
    " not store them, so the requests are only validated against the AWS service model",
    "nodes and add-ons: they exist as records but do not run",
    "changes that the cloud makes by itself, and that a refresh would find",
)


@contextmanager
def scene(project: Project, settings: Settings) -> Iterator[Eks]:
    """Start the emulator, with an existing hosted zone for the workloads."""
    log = project.folder / "emulator.log"
    with emulator(log) as url:
        yield Eks(Aws(url, settings.region), {ENDPOINT_VARIABLE: url}, settings, log, stack=project.stack)


class Eks(EmulatedAws):
    kept: tuple[str, ...] = ("eks/cluster:Cluster", "eks/nodeGroup:NodeGroup", "kms/key:Key", "backup/vault:Vault")
    not_enforced: Sequence[str] = NOT_ENFORCED

    def __init__(self, aws: Aws, environment: Mapping[str, str], settings: Settings, log: Path, *, stack: str) -> None:
        super().__init__(aws, {**environment, CHECKS: "no"}, settings, log)
        self.stack = stack
        zone = aws("route53", "create_hosted_zone", Name=DOMAIN, CallerReference=secrets.token_hex(8))["HostedZone"]
        failover = {
            "zoneId": zone["Id"].removeprefix("/hostedzone/"),
            "name": f"shop.{DOMAIN}",
            "role": "primary",
            "target": f"shop.elb.{settings.region}.amazonaws.com",
            "healthPath": "/healthz",
        }
        self.changes: Mapping[str, Any] = {
            "nodes": {"perZone": 2},
            "workers": WORKERS,
            "loadBalancer": {"public": True, "cidrs": [OFFICE]},
            "dns": {"failover": failover},
            "administrators": ADMINISTRATORS[settings.cloud],
        }

    @property
    def cluster(self) -> dict[str, Any]:
        (name,) = self.aws("eks", "list_clusters")["clusters"]
        description: dict[str, Any] = self.aws("eks", "describe_cluster", name=name)["cluster"]
        return description

    @property
    def nodes(self) -> list[dict[str, Any]]:
        name = self.cluster["name"]
        groups = self.aws("eks", "list_nodegroups", clusterName=name)["nodegroups"]
        return [
            self.aws("eks", "describe_nodegroup", clusterName=name, nodegroupName=group)["nodegroup"]
            for group in groups
        ]

    def inspect(self) -> list[str]:
        inspection = Inspection(self.aws, self.settings.topology)
        problems = [
            *inspection.subnets(),
            *inspection.policies(),
            *self.cluster_problems(self.cluster),
            *self.node_group_problems(),
            *self.backup_problems(),
        ]
        if problems:
            raise CheckError("\n".join(problems))
        zones = len(self.settings.topology.zones)
        return [
            f"a {MANAGED_PLANS[self.settings.cloud][self.settings.scenario].tier} cluster with nodes in {zones} zones",
            "the API server has a private"
            f" address{', and a public one' if self.settings.load_balancer.public else ' only'}",
            "all five control plane logs enabled",
            "secrets and backups encrypted with the stack's key",
            "no wildcard in IAM policies where AWS supports a narrower scope",
        ]

    def cluster_problems(self, cluster: Mapping[str, Any]) -> Iterator[str]:
        vpc_config = cluster["resourcesVpcConfig"]
        public = self.settings.load_balancer.public
        if vpc_config["endpointPublicAccess"] is not public or not vpc_config["endpointPrivateAccess"]:
            yield f"unexpected API endpoint access: {vpc_config}"
        if self.zones_of(vpc_config["subnetIds"]) != set(self.settings.topology.zones):
            yield "the control plane is not in the configured zones"
        (logging,) = cluster["logging"]["clusterLogging"]
        if set(logging["types"]) != set(LOGS):
            yield f"unexpected control plane log types: {', '.join(logging['types'])}"
        (encryption,) = cluster["encryptionConfig"]
        if encryption["resources"] != ["secrets"]:
            yield f"unexpected encryption configuration: {encryption}"

    def node_group_problems(self) -> Iterator[str]:
        zones = self.settings.topology.zones
        pools = {pool.name: pool for pool in node_pools(self.settings)}
        if missing := pools.keys() - {group["nodegroupName"] for group in self.nodes}:
            yield f"node group not found: {', '.join(missing)}"
        for group in self.nodes:
            pool = pools.get(group["nodegroupName"])
            if self.zones_of(group["subnets"]) != set(pool.zones if pool else zones):
                yield f"node group {group['nodegroupName']} is not in the configured zones"
            expected_size = pool.min_size if pool else len(zones) * self.settings.nodes.per_zone
            if group["scalingConfig"]["desiredSize"] != expected_size:
                yield f"node group {group['nodegroupName']} has an unexpected size: {group['scalingConfig']}"

    def backup_problems(self) -> Iterator[str]:
        # This includes vaults that an earlier deployment of the stack left behind.
        for vault in self.aws("backup", "list_backup_vaults")["BackupVaultList"]:
            if not vault["EncryptionKeyArn"]:
                yield "backups are not encrypted with the stack's key"
            if bool(vault["Locked"]) is not AVAILABILITY_SETTINGS[self.settings.scenario].backups_locked:
                yield f"unexpected backup vault lock: Locked is {vault['Locked']}"

    def zones_of(self, subnets: Sequence[str]) -> set[str]:
        description = self.aws("ec2", "describe_subnets", SubnetIds=list(subnets))["Subnets"]
        return {subnet["AvailabilityZone"] for subnet in description}

    def running(self) -> set[str]:
        return {self.cluster["arn"], *(group["nodegroupArn"] for group in self.nodes)}

    def describe_change(self, before: set[str], operations: Sequence[Operation]) -> str:
        size = sum(group["scalingConfig"]["desiredSize"] for group in self.nodes)
        return f"the cluster and its nodes were not replaced; there are {size} nodes now"

    def unlock(self) -> Sequence[str]:
        return ()

    def describe_retained(self) -> str:
        """Also test log group cleanup. EKS writes logs for a few minutes after a cluster is deleted.

        `kube-ha down` and the next `kube-ha up` delete those logs.
        """
        self.aws("logs", "create_log_group", logGroupName=leftovers.log_group(self.stack))
        leftovers.remove_logs(self.aws.client, self.stack)
        vaults = self.aws("backup", "list_backup_vaults")["BackupVaultList"]
        return f"{len(vaults)} backup vault kept" if vaults else ""
