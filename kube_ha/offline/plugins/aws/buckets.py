"""Mock S3 resources: buckets, bucket configurations and objects."""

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
"""Largest file that is uploaded. The emulator gets only the path of a larger file and serves the file from disk."""


def make_bucket(aws: Aws, request: Request) -> Made:
    inputs = request.inputs
    bucket = inputs["bucket"]
    aws(
        "s3",
        "create_bucket",
        Bucket=bucket,
        # S3 does not accept us-east-1 as a location constraint.
        CreateBucketConfiguration={"LocationConstraint": aws.region} if aws.region != "us-east-1" else None,
        ObjectLockEnabledForBucket=inputs.get("objectLockEnabled") or None,
    )
    change_bucket(aws, bucket, {}, request)
    return Made(bucket, {"arn": f"arn:aws:s3:::{bucket}"})


def configuration(put: str, inputs: str, parameters: Callable[[Properties], dict[str, Any]], remove: str) -> Kind:
    """Return the resource type for a bucket configuration that one PUT request both creates and updates."""

    def put_configuration(aws: Aws, request: Request) -> Made:
        aws("s3", put, Bucket=request.inputs["bucket"], **parameters(request.inputs))
        return Made(request.inputs["bucket"])

    return Kind(
        inputs=names(f"bucket {inputs}"),
        replaces=names("bucket"),
        create=put_configuration,
        update=again(put_configuration),
        find=by_id("s3", "head_bucket", "Bucket"),
        # Versioning has no delete request. It ends when the bucket is deleted.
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
        converted = pascal(rule)
        rule_id = converted.pop("Id")
        rules.append({**converted, "ID": rule_id})
    return {"LifecycleConfiguration": {"Rules": rules}}


def make_metric(aws: Aws, request: Request) -> Made:
    inputs = request.inputs
    parameters = {"Id": inputs["name"], "Filter": pascal(inputs["filter"])}
    aws.check(
        "s3",
        "put_bucket_metrics_configuration",
        Bucket=inputs["bucket"],
        Id=inputs["name"],
        MetricsConfiguration=parameters,
    )
    return Made(f"{inputs['bucket']}:{inputs['name']}")


def make_object(aws: Aws, request: Request) -> Made:
    inputs = request.inputs
    response = aws(
        "s3",
        "put_object",
        Bucket=inputs["bucket"],
        Key=inputs["key"],
        ContentType=inputs.get("contentType"),
        **({"Body": inputs["content"].encode()} if "content" in inputs else body(Path(inputs["source"]["path"]))),
    )
    return Made(
        f"{inputs['bucket']}/{inputs['key']}", {"etag": response["ETag"], "versionId": response.get("VersionId", "")}
    )


def body(source: Path) -> dict[str, Any]:
    """Return the put_object parameters for a file: the content, or only the path if the file is large."""
    if source.stat().st_size > COPIED_BYTES:
        return {"Body": b"", "Metadata": {"file": str(source.resolve())}}
    return {"Body": source.read_bytes()}


def change_object(aws: Aws, identity: str, before: Properties, request: Request) -> Properties:
    """Upload a new version in place. A replacement would delete the shared key, and the new object with it."""
    return make_object(aws, request).outputs


def remove_object(aws: Aws, identity: str, state: Properties) -> None:
    for version in versions(aws, state["bucket"], state["key"]):
        if version["Key"] == state["key"]:
            remove_version(aws, state["bucket"], version)


def remove_bucket(aws: Aws, identity: str, state: Properties) -> None:
    """Delete a bucket, and empty it first if `forceDestroy` is set. Objects locked in compliance mode prevent this."""
    if state.get("forceDestroy"):
        while remaining := versions(aws, identity):
            for version in remaining:
                remove_version(aws, identity, version, bypass=state.get("objectLockEnabled"))
    aws("s3", "delete_bucket", Bucket=identity)


def versions(aws: Aws, bucket: str, prefix: str = "") -> list[Any]:
    """List the first 1,000 object versions under a prefix, including delete markers."""
    listed = aws("s3", "list_object_versions", Bucket=bucket, Prefix=prefix)
    return [*listed.get("Versions", []), *listed.get("DeleteMarkers", [])]


def remove_version(aws: Aws, bucket: str, version: Any, *, bypass: bool | None = None) -> None:
    version_key = {"Key": version["Key"], "VersionId": version["VersionId"]}
    aws("s3", "delete_object", Bucket=bucket, **version_key, BypassGovernanceRetention=bypass or None)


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
        lambda inputs: {"VersioningConfiguration": pascal(inputs["versioningConfiguration"])},
        "",
    ),
    "aws:s3/bucketServerSideEncryptionConfiguration:BucketServerSideEncryptionConfiguration": configuration(
        "put_bucket_encryption", "rules", encryption, "delete_bucket_encryption"
    ),
    "aws:s3/bucketPublicAccessBlock:BucketPublicAccessBlock": configuration(
        "put_public_access_block",
        "blockPublicAcls blockPublicPolicy ignorePublicAcls restrictPublicBuckets",
        lambda inputs: {
            "PublicAccessBlockConfiguration": pascal({name: flag for name, flag in inputs.items() if name != "bucket"})
        },
        "delete_public_access_block",
    ),
    "aws:s3/bucketOwnershipControls:BucketOwnershipControls": configuration(
        "put_bucket_ownership_controls",
        "rule",
        lambda inputs: {"OwnershipControls": {"Rules": [pascal(inputs["rule"])]}},
        "delete_bucket_ownership_controls",
    ),
    "aws:s3/bucketPolicy:BucketPolicy": configuration(
        "put_bucket_policy", "policy", lambda inputs: {"Policy": inputs["policy"]}, "delete_bucket_policy"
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
        find=lambda aws, resource_id, state: aws("s3", "head_object", Bucket=state["bucket"], Key=state["key"]),
        delete=remove_object,
    ),
}
