"""Mock S3 resources: buckets, bucket configurations and objects."""

from collections.abc import Callable
from pathlib import Path
from typing import Any, Final

from tests.emulation.providers.aws.connection import Aws
from tests.emulation.providers.aws.kind import (
    Created,
    Kind,
    Properties,
    Request,
    by_id,
    name_set,
    no_op,
    tag_list,
    to_pascal_case,
    update_by_create,
)

MAX_UPLOAD_BYTES: Final = 1024 * 1024
"""Largest file that is uploaded. The emulator gets only the path of a larger file and serves the file from disk."""


def create_bucket(aws: Aws, request: Request) -> Created:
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
    update_bucket(aws, bucket, {}, request)
    return Created(bucket, {"arn": f"arn:aws:s3:::{bucket}", **read_bucket({})})


def read_bucket(versioning: Properties) -> Properties:
    """Return the bucket's own `versioning` output. A BucketVersioning changes it only at the next refresh."""
    return {"versioning": {"enabled": versioning.get("Status") == "Enabled", "mfaDelete": False}}


def configuration_kind(
    put: str, input_names: str, parameters: Callable[[Properties], dict[str, Any]], remove: str
) -> Kind:
    """Return the resource type for a bucket configuration that one PUT request both creates and updates."""

    def put_configuration(aws: Aws, request: Request) -> Created:
        aws("s3", put, Bucket=request.inputs["bucket"], **parameters(request.inputs))
        return Created(request.inputs["bucket"])

    return Kind(
        inputs=name_set(f"region bucket {input_names}"),
        replaces=name_set("region bucket"),
        create=put_configuration,
        update=update_by_create(put_configuration),
        find=by_id("s3", "head_bucket", "Bucket"),
        # Versioning has no delete request. It ends when the bucket is deleted.
        delete=by_id("s3", remove, "Bucket") if remove else no_op,
    )


def encryption(inputs: Properties) -> dict[str, Any]:
    rules = [
        {
            "ApplyServerSideEncryptionByDefault": {
                "SSEAlgorithm": rule["applyServerSideEncryptionByDefault"]["sseAlgorithm"],
                "KMSMasterKeyID": rule["applyServerSideEncryptionByDefault"]["kmsMasterKeyId"],
            },
            "BucketKeyEnabled": rule["bucketKeyEnabled"],
        }
        for rule in inputs["rules"]
    ]
    return {"ServerSideEncryptionConfiguration": {"Rules": rules}}


def lifecycle(inputs: Properties) -> dict[str, Any]:
    rules = []
    for rule in inputs["rules"]:
        converted = to_pascal_case(rule)
        rule_id = converted.pop("Id")
        rules.append({**converted, "ID": rule_id})
    return {"LifecycleConfiguration": {"Rules": rules}}


def replication(inputs: Properties) -> dict[str, Any]:
    rules = to_pascal_case(inputs["rules"])
    for rule in rules:
        rule["ID"] = rule.pop("Id")
        key = rule["Destination"]["EncryptionConfiguration"]
        key["ReplicaKmsKeyID"] = key.pop("ReplicaKmsKeyId")
    return {"ReplicationConfiguration": {"Role": inputs["role"], "Rules": rules}}


def check_metric(aws: Aws, request: Request) -> Created:
    inputs = request.inputs
    parameters = {"Id": inputs["name"], "Filter": to_pascal_case(inputs["filter"])}
    aws.check(
        "s3",
        "put_bucket_metrics_configuration",
        Bucket=inputs["bucket"],
        Id=inputs["name"],
        MetricsConfiguration=parameters,
    )
    return Created(f"{inputs['bucket']}:{inputs['name']}")


def create_object(aws: Aws, request: Request) -> Created:
    inputs = request.inputs
    response = aws(
        "s3",
        "put_object",
        Bucket=inputs["bucket"],
        Key=inputs["key"],
        ContentType=inputs.get("contentType"),
        ServerSideEncryption=inputs.get("serverSideEncryption"),
        SSEKMSKeyId=inputs.get("kmsKeyId"),
        **(
            {"Body": inputs["content"].encode(), "Metadata": inputs.get("metadata")}
            if "content" in inputs
            else body_parameters(Path(inputs["source"]["path"]))
        ),
    )
    path, etag = f"{inputs['bucket']}/{inputs['key']}", response["ETag"].strip('"')
    return Created(path, {"arn": f"arn:aws:s3:::{path}", "etag": etag, "versionId": response.get("VersionId", "")})


def body_parameters(source: Path) -> dict[str, Any]:
    if source.stat().st_size > MAX_UPLOAD_BYTES:
        return {"Body": b"", "Metadata": {"file": str(source.resolve())}}
    return {"Body": source.read_bytes()}


def update_object(aws: Aws, resource_id: str, before: Properties, request: Request) -> Properties:
    """Upload a new version in place. A replacement would delete the shared key, and the new object with it."""
    return create_object(aws, request).outputs


def delete_object(aws: Aws, resource_id: str, state: Properties) -> None:
    for version in list_versions(aws, state["bucket"], state["key"]):
        if version["Key"] == state["key"]:
            delete_version(aws, state["bucket"], version)


def delete_bucket(aws: Aws, resource_id: str, state: Properties) -> None:
    """Delete a bucket, and empty it first if `forceDestroy` is set. Objects locked in compliance mode prevent this."""
    if state.get("forceDestroy"):
        while remaining := list_versions(aws, resource_id):
            for version in remaining:
                delete_version(aws, resource_id, version, bypass=state.get("objectLockEnabled"))
    aws("s3", "delete_bucket", Bucket=resource_id)


def list_versions(aws: Aws, bucket: str, prefix: str = "") -> list[Any]:
    """List the first 1,000 object versions under a prefix, including delete markers."""
    listed = aws("s3", "list_object_versions", Bucket=bucket, Prefix=prefix)
    return [*listed.get("Versions", []), *listed.get("DeleteMarkers", [])]


def delete_version(aws: Aws, bucket: str, version: Any, *, bypass: bool | None = None) -> None:
    version_key = {"Key": version["Key"], "VersionId": version["VersionId"]}
    aws("s3", "delete_object", Bucket=bucket, **version_key, BypassGovernanceRetention=bypass or None)


def update_bucket(aws: Aws, resource_id: str, before: Properties, request: Request) -> Properties:
    aws("s3", "put_bucket_tagging", Bucket=resource_id, Tagging={"TagSet": tag_list(request.tags)})
    return {}


KINDS: Final = {
    "aws:s3/bucket:Bucket": Kind(
        inputs=name_set("region bucket objectLockEnabled forceDestroy tags"),
        name_property="bucket",
        replaces=name_set("region bucket objectLockEnabled"),
        create=create_bucket,
        update=update_bucket,
        find=by_id("s3", "get_bucket_versioning", "Bucket"),
        read=read_bucket,
        delete=delete_bucket,
    ),
    "aws:s3/bucketVersioning:BucketVersioning": configuration_kind(
        "put_bucket_versioning",
        "versioningConfiguration",
        lambda inputs: {"VersioningConfiguration": to_pascal_case(inputs["versioningConfiguration"])},
        "",
    ),
    "aws:s3/bucketServerSideEncryptionConfiguration:BucketServerSideEncryptionConfiguration": configuration_kind(
        "put_bucket_encryption", "rules", encryption, "delete_bucket_encryption"
    ),
    "aws:s3/bucketPublicAccessBlock:BucketPublicAccessBlock": configuration_kind(
        "put_public_access_block",
        "blockPublicAcls blockPublicPolicy ignorePublicAcls restrictPublicBuckets",
        lambda inputs: {
            "PublicAccessBlockConfiguration": to_pascal_case(
                {name: flag for name, flag in inputs.items() if name not in ("bucket", "region")}
            )
        },
        "delete_public_access_block",
    ),
    "aws:s3/bucketOwnershipControls:BucketOwnershipControls": configuration_kind(
        "put_bucket_ownership_controls",
        "rule",
        lambda inputs: {"OwnershipControls": {"Rules": [to_pascal_case(inputs["rule"])]}},
        "delete_bucket_ownership_controls",
    ),
    "aws:s3/bucketPolicy:BucketPolicy": configuration_kind(
        "put_bucket_policy", "policy", lambda inputs: {"Policy": inputs["policy"]}, "delete_bucket_policy"
    ),
    "aws:s3/bucketLifecycleConfiguration:BucketLifecycleConfiguration": configuration_kind(
        "put_bucket_lifecycle_configuration", "rules", lifecycle, "delete_bucket_lifecycle"
    ),
    "aws:s3/bucketReplicationConfig:BucketReplicationConfig": configuration_kind(
        "put_bucket_replication", "role rules", replication, "delete_bucket_replication"
    ),
    "aws:s3/bucketMetric:BucketMetric": Kind(
        inputs=name_set("bucket name filter"), name_property="name", create=check_metric, emulated=False
    ),
    "aws:s3/bucketObjectv2:BucketObjectv2": Kind(
        inputs=name_set(
            "region bucket key source sourceHash content contentType serverSideEncryption kmsKeyId"
            " overrideProvider metadata tags"
        ),
        default_tags=False,
        replaces=name_set("region bucket key"),
        create=create_object,
        update=update_object,
        find=lambda aws, resource_id, state: aws("s3", "head_object", Bucket=state["bucket"], Key=state["key"]),
        delete=delete_object,
    ),
}
