"""Buckets, what guards them and what is in them, by S3's requests."""

from collections.abc import Callable
from pathlib import Path
from typing import Any, Final

from kube_ha.offline.plugins.aws.connection import Aws
from kube_ha.offline.plugins.aws.kind import (
    Kind,
    Made,
    Properties,
    Request,
    again,
    by_id,
    names,
    nothing,
    pascal,
    tag_list,
)

COPIED_BYTES: Final = 1024 * 1024
"""For larger files the emulator gets their paths alone, and serves them from where they are."""


def make_bucket(aws: Aws, request: Request) -> Made:
    given = request.inputs
    bucket = given["bucket"]
    aws(
        "s3",
        "create_bucket",
        Bucket=bucket,
        # S3's first region is no location to name.
        CreateBucketConfiguration={"LocationConstraint": aws.region} if aws.region != "us-east-1" else None,
        ObjectLockEnabledForBucket=given.get("objectLockEnabled") or None,
    )
    change_bucket(aws, bucket, {}, request)
    return Made(bucket, {"arn": f"arn:aws:s3:::{bucket}"})


def configuration(put: str, inputs: str, parameters: Callable[[Properties], dict[str, Any]], remove: str) -> Kind:
    """Something that is put on a bucket, put again to change it, and taken off."""

    def set_it(aws: Aws, request: Request) -> Made:
        aws("s3", put, Bucket=request.inputs["bucket"], **parameters(request.inputs))
        return Made(request.inputs["bucket"])

    return Kind(
        inputs=names(f"bucket {inputs}"),
        replaces=names("bucket"),
        create=set_it,
        update=again(set_it),
        find=by_id("s3", "head_bucket", "Bucket"),
        # Versioning cannot be taken off, and goes with its bucket.
        delete=by_id("s3", remove, "Bucket") if remove else nothing,
    )


def encryption(given: Properties) -> dict[str, Any]:
    rules = [
        {
            "ApplyServerSideEncryptionByDefault": {
                "SSEAlgorithm": rule["applyServerSideEncryptionByDefault"]["sseAlgorithm"],
                "KMSMasterKeyID": rule["applyServerSideEncryptionByDefault"]["kmsMasterKeyId"],
            },
            "BucketKeyEnabled": rule["bucketKeyEnabled"],
        }
        for rule in given["rules"]
    ]
    return {"ServerSideEncryptionConfiguration": {"Rules": rules}}


def lifecycle(given: Properties) -> dict[str, Any]:
    rules = []
    for rule in given["rules"]:
        spelt = pascal(rule)
        identity = spelt.pop("Id")
        rules.append({**spelt, "ID": identity})
    return {"LifecycleConfiguration": {"Rules": rules}}


def make_metric(aws: Aws, request: Request) -> Made:
    given = request.inputs
    parameters = {"Id": given["name"], "Filter": pascal(given["filter"])}
    aws.check(
        "s3",
        "put_bucket_metrics_configuration",
        Bucket=given["bucket"],
        Id=given["name"],
        MetricsConfiguration=parameters,
    )
    return Made(f"{given['bucket']}:{given['name']}")


def make_object(aws: Aws, request: Request) -> Made:
    given = request.inputs
    made = aws(
        "s3",
        "put_object",
        Bucket=given["bucket"],
        Key=given["key"],
        ContentType=given.get("contentType"),
        **({"Body": given["content"].encode()} if "content" in given else body(Path(given["source"]["path"]))),
    )
    return Made(f"{given['bucket']}/{given['key']}", {"etag": made["ETag"], "versionId": made.get("VersionId", "")})


def body(source: Path) -> dict[str, Any]:
    """A file's content, or where it is."""
    if source.stat().st_size > COPIED_BYTES:
        return {"Body": b"", "Metadata": {"file": str(source.resolve())}}
    return {"Body": source.read_bytes()}


def change_object(aws: Aws, identity: str, before: Properties, request: Request) -> Properties:
    """Another version in the same place: replaced, the old one's end would be the new one's too."""
    return make_object(aws, request).outputs


def remove_object(aws: Aws, identity: str, state: Properties) -> None:
    for version in versions(aws, state["bucket"], state["key"]):
        if version["Key"] == state["key"]:
            remove_version(aws, state["bucket"], version)


def remove_bucket(aws: Aws, identity: str, state: Properties) -> None:
    """With what is in it only if that was asked for; what is locked for good stays, and so does its bucket."""
    if state.get("forceDestroy"):
        while found := versions(aws, identity):
            for version in found:
                remove_version(aws, identity, version, bypass=state.get("objectLockEnabled"))
    aws("s3", "delete_bucket", Bucket=identity)


def versions(aws: Aws, bucket: str, prefix: str = "") -> list[Any]:
    """The first thousand below a prefix, what hides deleted objects included."""
    listed = aws("s3", "list_object_versions", Bucket=bucket, Prefix=prefix)
    return [*listed.get("Versions", []), *listed.get("DeleteMarkers", [])]


def remove_version(aws: Aws, bucket: str, version: Any, *, bypass: bool | None = None) -> None:
    named = {"Key": version["Key"], "VersionId": version["VersionId"]}
    aws("s3", "delete_object", Bucket=bucket, **named, BypassGovernanceRetention=bypass or None)


def change_bucket(aws: Aws, identity: str, before: Properties, request: Request) -> Properties:
    aws("s3", "put_bucket_tagging", Bucket=identity, Tagging={"TagSet": tag_list(request.tags)})
    return {}


KINDS: Final = {
    "aws:s3/bucket:Bucket": Kind(
        inputs=names("bucket objectLockEnabled forceDestroy tags"),
        named="bucket",
        replaces=names("bucket objectLockEnabled"),
        create=make_bucket,
        update=change_bucket,
        find=by_id("s3", "head_bucket", "Bucket"),
        delete=remove_bucket,
    ),
    "aws:s3/bucketVersioning:BucketVersioning": configuration(
        "put_bucket_versioning",
        "versioningConfiguration",
        lambda given: {"VersioningConfiguration": pascal(given["versioningConfiguration"])},
        "",
    ),
    "aws:s3/bucketServerSideEncryptionConfiguration:BucketServerSideEncryptionConfiguration": configuration(
        "put_bucket_encryption", "rules", encryption, "delete_bucket_encryption"
    ),
    "aws:s3/bucketPublicAccessBlock:BucketPublicAccessBlock": configuration(
        "put_public_access_block",
        "blockPublicAcls blockPublicPolicy ignorePublicAcls restrictPublicBuckets",
        lambda given: {
            "PublicAccessBlockConfiguration": pascal({name: flag for name, flag in given.items() if name != "bucket"})
        },
        "delete_public_access_block",
    ),
    "aws:s3/bucketOwnershipControls:BucketOwnershipControls": configuration(
        "put_bucket_ownership_controls",
        "rule",
        lambda given: {"OwnershipControls": {"Rules": [pascal(given["rule"])]}},
        "delete_bucket_ownership_controls",
    ),
    "aws:s3/bucketPolicy:BucketPolicy": configuration(
        "put_bucket_policy", "policy", lambda given: {"Policy": given["policy"]}, "delete_bucket_policy"
    ),
    "aws:s3/bucketLifecycleConfiguration:BucketLifecycleConfiguration": configuration(
        "put_bucket_lifecycle_configuration", "rules", lifecycle, "delete_bucket_lifecycle"
    ),
    "aws:s3/bucketMetric:BucketMetric": Kind(
        inputs=names("bucket name filter"), named="name", create=make_metric, emulated=False
    ),
    "aws:s3/bucketObjectv2:BucketObjectv2": Kind(
        inputs=names("bucket key source sourceHash content contentType overrideProvider tags"),
        default_tags=False,
        replaces=names("bucket key"),
        changing=names("etag versionId"),
        create=make_object,
        update=change_object,
        find=lambda aws, identity, state: aws("s3", "head_object", Bucket=state["bucket"], Key=state["key"]),
        delete=remove_object,
    ),
}
