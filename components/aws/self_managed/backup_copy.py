"""A copy of the backups in a second region. Restoring from the copy needs nothing from the first region.

Machines have no access to the copy, and S3 does not replicate their deletions.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, Final

import pulumi
from pulumi_aws import s3

from kube_ha.components.aws import policies
from kube_ha.components.aws.key import Key, KeyArgs
from kube_ha.components.aws.roles import create_role
from kube_ha.components.aws.self_managed.backups import UNTAGGED, Backups, BackupsArgs, snapshot_only_prefix
from kube_ha.components.aws.self_managed.objects import checksum
from kube_ha.control_plane import recovery
from kube_ha.node.backup.changes import ChangeKeys
from kube_ha.node.backup.snapshots import SnapshotKeys
from kube_ha.node.base import size

SUFFIX: Final = "backup-copy"

MIN_DAYS: Final = 7
"""Shortest lifetime of a copy. Copies keep expiring while the first region is down, so the last one must outlast an
outage.
"""
MONTH_DAYS: Final = 31


@dataclass(frozen=True, kw_only=True)
class BackupCopyArgs:
    source: Backups
    source_region: str
    region: str
    partition: str
    account: str
    uid: pulumi.Output[str]
    secrets: Mapping[str, pulumi.Output[str]]
    """The cluster's CAs and keys as JSON, by name."""
    permissions_boundary: str | None
    own_role: str | None = None


class BackupCopy(pulumi.ComponentResource):
    """A KMS key and a bucket in the second region, and the S3 replication that fills the bucket."""

    def __init__(self, name: str, args: BackupCopyArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        unknown = policies.UnknownArn()
        preview = replication_policy(args, unknown, unknown, unknown, unknown)
        super().__init__("kube-ha:aws:BackupCopy", name, {"policy": policies.to_preview_json(preview)}, opts)
        self.name, self.args = name, args
        self.child = pulumi.ResourceOptions(parent=self)
        source = args.source.args
        self.key = Key(
            name,
            KeyArgs(
                partition=args.partition,
                region=args.region,
                account=args.account,
                outlives_the_stack=source.outlives_the_stack,
                in_other_region=True,
            ),
            opts=self.child,
        )
        days = max(MIN_DAYS, *(tier.keep.days + 1 for tier in source.snapshots.tiers))
        copied = {
            "snapshots": (args.uid.apply(snapshot_only_prefix), days),
            "changes": (args.uid.apply(lambda uid: ChangeKeys(uid).prefix), MIN_DAYS),
            # Machines store the keys once a month, for that month's snapshots.
            "keys": (args.uid.apply(lambda uid: SnapshotKeys(uid).recovery), days + MONTH_DAYS),
        }
        self.store = Backups(
            name,
            BackupsArgs(
                # Replaying the change log needs the cluster's etcd version, which is in this file.
                uploads={size.KEY: source.uploads[size.KEY]},
                key_arn=self.key.arn,
                snapshots=source.snapshots,
                changes_prefix=source.changes_prefix,
                outlives_the_stack=source.outlives_the_stack,
                region=args.region,
                lifecycle_rules=[expiry_rule(rule, prefix, days) for rule, (prefix, days) in copied.items()],
            ),
            opts=self.child,
        )
        self.replicate({rule: prefix for rule, (prefix, _) in copied.items()})
        self.store_recovery_keys()
        self.register_outputs({"bucket": self.store.bucket})

    def replicate(self, prefixes: Mapping[str, pulumi.Output[str]]) -> None:
        source = self.args.source
        document = replication_policy(self.args, source.arn, source.args.key_arn, self.store.arn, self.key.arn)
        role, permissions = create_role(
            self.name,
            policies.trust_policy("s3.amazonaws.com"),
            (),
            "",
            self.child,
            own=self.args.own_role,
            policy=document,
            boundary=self.args.permissions_boundary,
        )
        rules: list[s3.BucketReplicationConfigRuleArgsDict] = [
            {
                "id": rule,
                "priority": priority,
                "status": "Enabled",
                "filter": {"prefix": prefix},
                "delete_marker_replication": {"status": "Disabled"},
                "source_selection_criteria": {"sse_kms_encrypted_objects": {"status": "Enabled"}},
                "destination": {
                    "bucket": self.store.arn,
                    "encryption_configuration": {"replica_kms_key_id": self.key.arn},
                },
            }
            for priority, (rule, prefix) in enumerate(prefixes.items(), 1)
        ]
        s3.BucketReplicationConfig(
            self.name,
            bucket=source.bucket,
            role=role.arn,
            rules=rules,
            # S3 requires versioning on both buckets.
            opts=pulumi.ResourceOptions(
                parent=self, depends_on=[*permissions, *source.protections, *self.store.protections]
            ),
        )

    def store_recovery_keys(self) -> None:
        """Write the recovery keys to the copy, encrypted with the second region's KMS key.

        The recovery keys that machines store are not enough, because only the first region's KMS can decrypt them.
        """
        keys = {name: pulumi.Output.json_loads(self.args.secrets[name]) for name in recovery.FIELDS}
        content: pulumi.Output[str] = pulumi.Output.secret(pulumi.Output.json_dumps(keys))
        s3.BucketObjectv2(
            f"{self.name}-{policies.COPIED_RECOVERY_KEYS}",
            region=self.args.region,
            bucket=self.store.bucket,
            key=policies.COPIED_RECOVERY_KEYS,
            content=content,
            metadata=checksum(content),
            content_type="application/json",
            # A new bucket's default encryption may not be in effect yet.
            server_side_encryption="aws:kms",
            kms_key_id=self.key.arn,
            override_provider=UNTAGGED,
            opts=pulumi.ResourceOptions(
                parent=self, depends_on=self.store.protections, retain_on_delete=self.store.retain
            ),
        )


def expiry_rule(name: str, prefix: pulumi.Input[str], days: int) -> s3.BucketLifecycleConfigurationRuleArgs:
    """Return a lifecycle rule that expires copies after `days`. S3 also removes the resulting delete markers."""
    return s3.BucketLifecycleConfigurationRuleArgs(
        id=name,
        status="Enabled",
        filter=s3.BucketLifecycleConfigurationRuleFilterArgs(prefix=prefix),
        expiration=s3.BucketLifecycleConfigurationRuleExpirationArgs(days=days),
        noncurrent_version_expiration=s3.BucketLifecycleConfigurationRuleNoncurrentVersionExpirationArgs(
            noncurrent_days=MIN_DAYS
        ),
        abort_incomplete_multipart_upload=s3.BucketLifecycleConfigurationRuleAbortIncompleteMultipartUploadArgs(
            days_after_initiation=1
        ),
    )


def replication_policy(
    args: BackupCopyArgs,
    source_arn: policies.Text,
    source_key_arn: policies.Text,
    copy_arn: policies.Text,
    copy_key_arn: policies.Text,
) -> dict[str, Any]:
    """Return the IAM policy with which S3 replicates encrypted and locked objects. It allows no deletion."""
    read = ["s3:GetObjectVersionForReplication", "s3:GetObjectVersionAcl", "s3:GetObjectVersionTagging"]
    locks = ["s3:GetObjectRetention", "s3:GetObjectLegalHold"]
    via_s3 = {"StringEquals": {"kms:ViaService": f"s3.{args.region}.amazonaws.com"}}
    return policies.document(
        policies.allow(["s3:GetReplicationConfiguration", "s3:ListBucket"], source_arn),
        policies.allow([*read, *locks], source_arn.apply(lambda arn: f"{arn}/clusters/*")),
        policies.allow(["s3:ReplicateObject", "s3:ReplicateTags"], copy_arn.apply(lambda arn: f"{arn}/clusters/*")),
        policies.allow_decrypt_via("s3", args.source_region, source_key_arn),
        # With an S3 Bucket Key, S3 also needs to decrypt with the destination's key.
        policies.allow(["kms:Decrypt", "kms:Encrypt", "kms:GenerateDataKey"], copy_key_arn, via_s3),
    )
