"""Create a GKE cluster's backup plans in the service "Backup for GKE". They cover objects, Secrets and volumes."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import timedelta
from typing import Final

import pulumi
from pulumi_gcp import gkebackup

from kube_ha.components.gcp.managed.availability_settings import BackupTier

REMOTE_REGIONS: Final[Mapping[str, str]] = {
    "asia-east1": "asia-northeast1",
    "asia-northeast1": "asia-east1",
    "asia-south1": "asia-southeast1",
    "asia-southeast1": "asia-east1",
    "australia-southeast1": "asia-southeast1",
    "europe-north1": "europe-west4",
    "europe-west1": "europe-west4",
    "europe-west2": "europe-west4",
    "europe-west3": "europe-west4",
    "europe-west4": "europe-west1",
    "europe-west6": "europe-west3",
    "northamerica-northeast1": "us-east4",
    "southamerica-east1": "us-east1",
    "us-central1": "us-east1",
    "us-east1": "us-central1",
    "us-east4": "us-central1",
    "us-west1": "us-central1",
    "us-west2": "us-central1",
}
"""Maps each region to the region that stores its cross-region backups, on the same continent where possible."""

HOUR: Final = timedelta(hours=1)
DAILY_BACKUP_HOUR: Final = 3
"""Hour of the daily backup, in UTC."""


@dataclass(frozen=True, kw_only=True)
class Store:
    region: str
    key_id: pulumi.Input[str]


@dataclass(frozen=True, kw_only=True)
class BackupsArgs:
    project: str
    cluster_id: pulumi.Input[str]
    tiers: Sequence[BackupTier]
    stores: Mapping[str, Store]
    """Maps each backup schedule's name to the region and KMS key for its backups."""
    outlives_the_stack: bool


class Backups(pulumi.ComponentResource):
    plans: Mapping[str, pulumi.Output[str]]
    """Maps each backup schedule's name to the full resource name of its GKE backup plan."""

    def __init__(self, name: str, args: BackupsArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        super().__init__("kube-ha:gcp:Backups", name, None, opts)
        self.name, self.args = name, args
        self.plans = {tier.name: self.create_plan(tier).id for tier in args.tiers}
        self.register_outputs({"plans": self.plans})

    def create_plan(self, tier: BackupTier) -> gkebackup.BackupPlan:
        store = self.args.stores[tier.name]
        key = gkebackup.BackupPlanBackupConfigEncryptionKeyArgs(gcp_kms_encryption_key=store.key_id)
        return gkebackup.BackupPlan(
            f"{self.name}-{tier.name}",
            project=self.args.project,
            location=store.region,
            cluster=self.args.cluster_id,
            description=f"kube-ha: every {tier.every}, kept {tier.keep.days} days",
            backup_config=gkebackup.BackupPlanBackupConfigArgs(
                all_namespaces=True,
                include_secrets=True,
                include_volume_data=True,
                encryption_key=key,
                # Fail the backup if an object cannot be restored unchanged, instead of failing the restore later.
                permissive_mode=False,
            ),
            backup_schedule=gkebackup.BackupPlanBackupScheduleArgs(cron_schedule=cron(tier.every)),
            retention_policy=gkebackup.BackupPlanRetentionPolicyArgs(
                backup_retain_days=tier.keep.days,
                backup_delete_lock_days=tier.keep.days if tier.locked else 0,
                locked=tier.locked,
            ),
            opts=pulumi.ResourceOptions(
                parent=self, protect=self.args.outlives_the_stack, retain_on_delete=self.args.outlives_the_stack
            ),
        )


def cron(every: timedelta) -> str:
    """Return a cron expression for a backup interval.

    Args:
        every: Time between backups. It must be 1, 2, 3, 4, 6, 8, 12 or 24 hours.
    """
    hours = every // HOUR
    if hours == 1:
        return "0 * * * *"
    return f"0 {DAILY_BACKUP_HOUR} * * *" if hours == 24 else f"0 */{hours} * * *"
