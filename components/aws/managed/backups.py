"""AWS Backup for an EKS cluster's Kubernetes objects and persistent volumes."""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import timedelta
from typing import Final

import pulumi
from pulumi_aws import backup

from kube_ha.components.aws import policies
from kube_ha.components.aws.roles import create_role
from kube_ha.settings.plans.scenarios import Tier

SCHEDULES: Final = {timedelta(hours=1): "cron(0 * ? * * *)", timedelta(days=1): "cron(30 2 ? * * *)"}
"""Map from backup interval to cron expression in UTC."""

START_MINUTES: Final = 60
"""Number of minutes within which a scheduled backup job must start. AWS Backup cancels a job that starts later.

This is the shortest start window that AWS allows.
"""
COMPLETION_MINUTES: Final = 24 * 60

POLICIES: Final = ("service-role/AWSBackupServiceRolePolicyForBackup",)


@dataclass(frozen=True, kw_only=True)
class ClusterBackupsArgs:
    partition: str
    cluster_arn: pulumi.Input[str]
    key_arn: pulumi.Input[str]
    tiers: Sequence[Tier]
    locked: bool
    outlives_the_stack: bool
    own_role: str | None = None


class ClusterBackups(pulumi.ComponentResource):
    vault_name: pulumi.Output[str]
    vault_arn: pulumi.Output[str]

    def __init__(self, name: str, args: ClusterBackupsArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        super().__init__("kube-ha:aws:ClusterBackups", name, None, opts)
        self.name, self.args = name, args
        child = pulumi.ResourceOptions(parent=self)
        self.vault = backup.Vault(
            name,
            kms_key_arn=args.key_arn,
            # AWS does not delete a vault that contains backups, so the provider must delete them first.
            force_destroy=not args.outlives_the_stack,
            opts=pulumi.ResourceOptions(parent=self, protect=True, retain_on_delete=args.outlives_the_stack),
        )
        if args.locked:
            self.lock()
        plan = backup.Plan(name, rules=[self.rule(tier) for tier in args.tiers], opts=child)
        iam_role, attachments = create_role(
            f"{name}-backup",
            policies.trust_policy("backup.amazonaws.com"),
            POLICIES,
            args.partition,
            child,
            own=args.own_role,
        )
        backup.Selection(
            name,
            plan_id=plan.id,
            iam_role_arn=iam_role.arn,
            resources=[args.cluster_arn],
            opts=pulumi.ResourceOptions(parent=plan, depends_on=attachments),
        )
        self.vault_name, self.vault_arn = self.vault.name, self.vault.arn
        self.register_outputs({"vaultArn": self.vault_arn})

    def rule(self, tier: Tier) -> backup.PlanRuleArgs:
        return backup.PlanRuleArgs(
            rule_name=f"every-{int(tier.every.total_seconds() // 3600)}-hours",
            target_vault_name=self.vault.name,
            schedule=SCHEDULES[tier.every],
            start_window=START_MINUTES,
            completion_window=COMPLETION_MINUTES,
            lifecycle=backup.PlanRuleLifecycleArgs(delete_after=tier.keep.days),
        )

    def lock(self) -> None:
        """Lock the AWS Backup vault, so that backups cannot be deleted early.

        Each backup is protected for at least the shortest configured retention period. The lock uses governance mode,
        so a privileged user can remove it. The AWS option `changeableForDays` would make the lock permanent.
        """
        backup.VaultLockConfiguration(
            self.name,
            backup_vault_name=self.vault.name,
            min_retention_days=min(tier.keep.days for tier in self.args.tiers),
            max_retention_days=max(tier.keep.days for tier in self.args.tiers),
            opts=pulumi.ResourceOptions(
                parent=self.vault, protect=False, retain_on_delete=self.args.outlives_the_stack
            ),
        )
