"""Rules for etcd snapshots and their buckets."""

from collections.abc import Iterator
from typing import Final

from kube_ha.policy import declared
from kube_ha.policy.iam_document import document, statements
from kube_ha.policy.resources import CONTROL_PLANE, Resource, Stack
from kube_ha.policy.rule import ALWAYS, CRITICAL_ONLY, Config, Severity, checkov, resource_rule, stack_rule
from kube_ha.policy.scope import names_etcd

DAY_SECONDS: Final = 86_400
LOCAL_BUCKET: Final = "local:index:Bucket"
S3: Final = ("aws:s3/bucket:Bucket", "aws:s3/bucketV2:BucketV2")
GCS: Final = "gcp:storage/bucket:Bucket"
AZURE_STORAGE: Final = "azure-native:storage:StorageAccount"
BUCKETS: Final = (LOCAL_BUCKET, *S3, GCS, AZURE_STORAGE)
VERSIONING: Final = ("aws:s3/bucketVersioning:BucketVersioning", "aws:s3/bucketVersioningV2:BucketVersioningV2")
ISSUER: Final = "kube-ha:aws:Issuer"
"""Type token of the component that publishes the cluster's OIDC discovery documents. Its bucket is publicly readable,
but holds only public keys and no snapshots.
"""
BUCKET_POLICY: Final = "aws:s3/bucketPolicy:BucketPolicy"
BLOB_SERVICE: Final = "azure-native:storage:BlobServiceProperties"


def keeps_snapshots(bucket: Resource) -> bool:
    """Return whether a bucket holds etcd snapshots.

    All buckets of a control plane count, except the public bucket for OIDC discovery. A bucket outside a control plane
    counts if its name or tags contain the word `etcd`.
    """
    if bucket.within(ISSUER):
        return False
    return bucket.in_control_plane or names_etcd(bucket)


@resource_rule(
    types=(CONTROL_PLANE,),
    severity=Severity.CRITICAL,
    satisfy="Do not set kube-ha:backups.interval to more than the default of the stack's scenario.",
    schema={
        "seconds": {
            "type": "integer",
            "minimum": 0,
            "default": 0,
            "description": "Maximum seconds between etcd snapshots. 0 means the default of the stack's scenario.",
        }
    },
)
def snapshots_keep_the_pace(control_plane: Resource, config: Config) -> Iterator[str]:
    """Take etcd snapshots often enough. A restore loses all writes since the last snapshot."""
    required = config["seconds"] or declared.shape(control_plane).snapshots.interval.total_seconds()
    interval = control_plane.properties.number("snapshots.intervalSeconds")
    if not declared.self_managed(control_plane):
        return
    if not interval:
        yield (
            f"the control plane takes no etcd snapshots, but its scenario requires one every {required:g} s."
            " Set kube-ha:backups.interval."
        )
    elif interval > required:
        yield (
            f"the control plane takes an etcd snapshot every {interval / 60:g} minutes, but the limit is"
            f" {required / 60:g} minutes. Set kube-ha:backups.interval to {max(required // 60, 1):g}m or less. To"
            f" accept the longer interval, set this rule's `seconds` to {interval:.0f}."
        )


@resource_rule(
    types=(CONTROL_PLANE,),
    severity=Severity.HIGH,
    satisfy="In kube-ha:backups.retention, keep some snapshots for at least the default time of the stack's scenario.",
    schema={
        "days": {
            "type": "integer",
            "minimum": 0,
            "default": 0,
            "description": "Minimum days to keep some etcd snapshots. 0 means the default of the stack's scenario.",
        }
    },
)
def snapshots_are_kept(control_plane: Resource, config: Config) -> Iterator[str]:
    """Keep etcd snapshots long enough. If data loss is noticed late, only a snapshot from before the loss helps."""
    days = config["days"] or max(tier.keep.days for tier in declared.shape(control_plane).snapshots.tiers)
    kept = control_plane.properties.number("snapshots.keptSeconds")
    if declared.self_managed(control_plane) and kept is not None and kept < days * DAY_SECONDS:
        yield (
            f"etcd snapshots are kept for {kept / DAY_SECONDS:g} days, but the minimum is {days} days. Add"
            f" {{every: 1d, keep: {days}d}} to kube-ha:backups.retention. To accept the shorter time, set this rule's"
            f" `days` to {kept // DAY_SECONDS:g}."
        )


@resource_rule(
    types=(CONTROL_PLANE,),
    severity=Severity.HIGH,
    satisfy="Keep the default snapshot settings. In the `critical` scenario, the defaults lock snapshots against"
    " deletion.",
)
def snapshots_are_locked(control_plane: Resource, config: Config) -> Iterator[str]:
    """In the critical scenario, lock etcd snapshots so that an attacker in the cluster cannot delete them."""
    locked = control_plane.properties.flag("snapshots.locked")
    if declared.self_managed(control_plane) and declared.shape(control_plane).snapshots.locked and locked is not True:
        yield (
            "the etcd snapshots are not locked against deletion. Set the control plane's `snapshots.locked`"
            " input to true."
        )


@resource_rule(
    types=(CONTROL_PLANE,),
    severity=Severity.HIGH,
    satisfy="Set kube-ha:backups.bucket to an S3-compatible bucket in another place.",
    levels=CRITICAL_ONLY,
)
def hosts_copy_their_backups(control_plane: Resource, config: Config) -> Iterator[str]:
    """On your own hosts, copy the backups to a bucket. Otherwise the loss of the hosts also loses all backups."""
    if control_plane.properties.flag("backupBucket") is False:
        yield "the backups exist only on the cluster's own hosts; set kube-ha:backups.bucket."


@resource_rule(
    types=BUCKETS,
    severity=Severity.CRITICAL,
    satisfy="Set ResourceOptions(protect=True), and do not set forceDestroy.",
    levels=ALWAYS,
)
def snapshot_buckets_outlive_the_stack(bucket: Resource, config: Config) -> Iterator[str]:
    """Protect snapshot buckets from deletion. The etcd snapshots must remain available after the stack is destroyed."""
    if not keeps_snapshots(bucket):
        return
    if not bucket.protect:
        yield "the bucket is not protected against deletion; set ResourceOptions(protect=True)."
    # A test stack can declare that its snapshots are deleted with it.
    if bucket.properties.flag("forceDestroy") and bucket.component.flag("outlivesTheStack") is not False:
        yield "forceDestroy is true, so deleting the bucket would also delete every snapshot. Remove forceDestroy."


@stack_rule(
    types=(*S3, GCS, AZURE_STORAGE),
    severity=Severity.HIGH,
    satisfy="On AWS, add a BucketVersioning with the status Enabled. On GCP, set versioning.enabled. On Azure, set"
    " isVersioningEnabled.",
    identifiers=checkov("CKV_AWS_21", "CKV_GCP_78"),
)
def snapshot_buckets_keep_versions(bucket: Resource, stack: Stack, config: Config) -> Iterator[str]:
    """Enable versioning on snapshot buckets. You can then recover an etcd snapshot that was overwritten or deleted."""
    if not keeps_snapshots(bucket):
        return
    separate = [
        *(
            config_resource.properties.text("versioningConfiguration.status") == "Enabled"
            for config_resource in stack.referring_to(bucket, "bucket", *VERSIONING)
        ),
        *(
            config_resource.properties.flag("isVersioningEnabled")
            for config_resource in stack.referring_to(bucket, "accountName", BLOB_SERVICE)
        ),
    ]
    # A separate resource overrides the bucket's own setting. A computed `versioning` output may be unknown or outdated.
    if not (any(separate) if separate else has_inline_versioning(bucket)):
        yield (
            "versioning is disabled on the snapshot bucket, so overwritten or deleted snapshots cannot be"
            " recovered. Enable versioning."
        )


def has_inline_versioning(bucket: Resource) -> bool:
    return not bucket.is_computed("versioning") and bool(bucket.properties.flag("versioning.enabled"))


@stack_rule(
    types=(*S3, AZURE_STORAGE),
    severity=Severity.HIGH,
    satisfy="On AWS, add a BucketPolicy that denies requests if aws:SecureTransport is false. On Azure, set"
    " enableHttpsTrafficOnly to true.",
    levels=ALWAYS,
    identifiers=checkov("CKV_AWS_379", "CKV_AZURE_3"),
)
def snapshot_buckets_refuse_plain_http(bucket: Resource, stack: Stack, config: Config) -> Iterator[str]:
    """Snapshot buckets must reject requests without TLS. An etcd snapshot contains all of the cluster's Secrets."""
    if not keeps_snapshots(bucket):
        return
    if bucket.is_a(AZURE_STORAGE):
        if bucket.properties.flag("enableHttpsTrafficOnly") is False:
            yield "enableHttpsTrafficOnly is false, so etcd snapshots can be downloaded without TLS. Set it to true."
        return
    policies = [document(policy) for policy in stack.referring_to(bucket, "bucket", BUCKET_POLICY)]
    if not any(denies_plain_http(policy) for policy in policies):
        yield (
            "the snapshot bucket accepts requests without TLS. Add a bucket policy that denies requests"
            " where aws:SecureTransport is false."
        )


def denies_plain_http(policy: object) -> bool:
    return any(
        statement.text("Effect") == "Deny" and statement.flag("Condition.Bool.aws:SecureTransport") is False
        for statement in statements(policy)
    )
