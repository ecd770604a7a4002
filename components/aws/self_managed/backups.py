"""The bucket of a control plane on AWS: its artifacts, its membership record, its snapshots."""

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import timedelta
from pathlib import Path
from typing import Final

import pulumi
from pulumi_aws import s3

from kube_ha.components.aws import policies
from kube_ha.components.inputs import unknown
from kube_ha.control_plane.scenarios import SnapshotPlan
from kube_ha.toolchain.artifacts import NOT_DOWNLOADED

UNTAGGED: Final = s3.BucketObjectv2OverrideProviderArgs(
    default_tags=s3.BucketObjectv2OverrideProviderDefaultTagsArgs(tags={})
)


@dataclass(frozen=True)
class Upload:
    """A file that machines fetch."""

    source: Path
    sha256: str


@dataclass(frozen=True, kw_only=True)
class BackupsArgs:
    """The bucket's first objects, and its retention."""

    uploads: Mapping[str, Upload]
    """Key → file."""
    key_arn: pulumi.Input[str]
    snapshots: SnapshotPlan
    changes_prefix: pulumi.Input[str]
    """Under which thousands of objects are deleted a day."""
    outlives_the_stack: bool


class Backups(pulumi.ComponentResource):
    """One protected bucket: versioned, encrypted, for TLS only, never public."""

    bucket: pulumi.Output[str]
    arn: pulumi.Output[str]
    url: pulumi.Output[str]

    def __init__(self, name: str, args: BackupsArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        refused = policies.outline(policies.tls_only(policies.NotYet()))
        declared = {"policy": refused, "outlivesTheStack": args.outlives_the_stack}
        super().__init__("kube-ha:aws:Backups", name, declared, opts)
        self.name, self.args = name, args
        self.keep = args.outlives_the_stack
        store = s3.Bucket(
            name,
            # Only lets objects be locked; the machines lock each snapshot for its own life.
            object_lock_enabled=args.snapshots.locked,
            # The provider empties it first: nobody keeps the snapshots of a stack that was for trying things.
            force_destroy=not self.keep,
            opts=pulumi.ResourceOptions(parent=self, protect=True, retain_on_delete=self.keep),
        )
        self.bucket, self.arn = store.bucket, store.arn
        self.url = pulumi.Output.concat("s3://", store.bucket, "/clusters/")
        # The bucket's guards stay with it.
        self.guard = pulumi.ResourceOptions(parent=store, retain_on_delete=self.keep)
        versioned = self.versions()
        self.encryption()
        self.privacy()
        self.lifecycle(versioned)
        for key, upload in args.uploads.items():
            # A preview may lack the file. Its key and its checksum then show whether the object changes.
            missing = upload.source == NOT_DOWNLOADED
            s3.BucketObjectv2(
                f"{name}-{key}",
                bucket=self.bucket,
                key=key,
                source=unknown() if missing else pulumi.FileAsset(str(upload.source)),
                source_hash=upload.sha256,
                # An object takes ten tags, and so has none of the stack's: its bucket does.
                override_provider=UNTAGGED,
                # Not the bucket's child, which would be protected with it: the next agent takes the place of this one.
                opts=pulumi.ResourceOptions(
                    parent=self, depends_on=[versioned], ignore_changes=["source"] if missing else None
                ),
            )
        self.register_outputs({"bucket": self.bucket, "url": self.url})

    def versions(self) -> s3.BucketVersioning:
        return s3.BucketVersioning(
            self.name,
            bucket=self.bucket,
            versioning_configuration=s3.BucketVersioningVersioningConfigurationArgs(status="Enabled"),
            opts=self.guard,
        )

    def encryption(self) -> None:
        default = s3.BucketServerSideEncryptionConfigurationRuleApplyServerSideEncryptionByDefaultArgs(
            sse_algorithm="aws:kms", kms_master_key_id=self.args.key_arn
        )
        s3.BucketServerSideEncryptionConfiguration(
            self.name,
            bucket=self.bucket,
            rules=[
                s3.BucketServerSideEncryptionConfigurationRuleArgs(
                    apply_server_side_encryption_by_default=default, bucket_key_enabled=True
                )
            ],
            opts=self.guard,
        )

    def privacy(self) -> None:
        block = s3.BucketPublicAccessBlock(
            self.name,
            bucket=self.bucket,
            block_public_acls=True,
            block_public_policy=True,
            ignore_public_acls=True,
            restrict_public_buckets=True,
            opts=self.guard,
        )
        s3.BucketOwnershipControls(
            self.name,
            bucket=self.bucket,
            rule=s3.BucketOwnershipControlsRuleArgs(object_ownership="BucketOwnerEnforced"),
            opts=self.guard,
        )
        s3.BucketPolicy(
            self.name,
            bucket=self.bucket,
            policy=pulumi.Output.json_dumps(policies.tls_only(self.arn)),
            # AWS refuses to change both at once.
            opts=pulumi.ResourceOptions.merge(self.guard, pulumi.ResourceOptions(depends_on=[block])),
        )

    def lifecycle(self, versioned: s3.BucketVersioning) -> None:
        """An object that machines deleted stays for one more snapshot life; half an upload does not."""
        longest = max((tier.keep for tier in self.args.snapshots.tiers), default=timedelta(days=7))
        s3.BucketLifecycleConfiguration(
            self.name,
            bucket=self.bucket,
            rules=[
                s3.BucketLifecycleConfigurationRuleArgs(
                    id="deleted",
                    status="Enabled",
                    filter=s3.BucketLifecycleConfigurationRuleFilterArgs(prefix=""),
                    # Every deleted segment of changes leaves a marker, which each listing has to step over.
                    expiration=s3.BucketLifecycleConfigurationRuleExpirationArgs(expired_object_delete_marker=True),
                    noncurrent_version_expiration=(
                        s3.BucketLifecycleConfigurationRuleNoncurrentVersionExpirationArgs(noncurrent_days=longest.days)
                    ),
                    abort_incomplete_multipart_upload=(
                        s3.BucketLifecycleConfigurationRuleAbortIncompleteMultipartUploadArgs(days_after_initiation=1)
                    ),
                ),
                # Of two rules the shorter one holds. By the first there would be over a million markers.
                s3.BucketLifecycleConfigurationRuleArgs(
                    id="deleted-changes",
                    status="Enabled",
                    filter=s3.BucketLifecycleConfigurationRuleFilterArgs(prefix=self.args.changes_prefix),
                    noncurrent_version_expiration=(
                        s3.BucketLifecycleConfigurationRuleNoncurrentVersionExpirationArgs(noncurrent_days=2)
                    ),
                ),
            ],
            opts=pulumi.ResourceOptions.merge(self.guard, pulumi.ResourceOptions(depends_on=[versioned])),
        )
