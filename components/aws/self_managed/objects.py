"""Write and read small JSON objects in the stack's bucket, with the credentials of the stack's AWS provider."""

import hashlib

import pulumi
from pulumi_aws import s3

from kube_ha.components.aws.self_managed.backups import UNTAGGED, Backups
from kube_ha.node.base.cloud import CloudError


def put(
    name: str, store: Backups, key: str, content: pulumi.Output[str], opts: pulumi.ResourceOptions
) -> pulumi.CustomResource:
    return s3.BucketObjectv2(
        name,
        bucket=store.bucket,
        key=key,
        content=content,
        metadata=checksum(content),
        content_type="application/json",
        override_provider=UNTAGGED,
        # The content may hold secrets, so the bucket must be encrypted and private first.
        opts=pulumi.ResourceOptions.merge(opts, pulumi.ResourceOptions(depends_on=store.protections)),
    )


def checksum(content: pulumi.Input[str]) -> dict[str, pulumi.Output[str]]:
    """Return an object's metadata. A refresh never reads the content, so only this reveals a failed upload."""
    return {"sha256": pulumi.Output.from_input(content).apply(lambda text: hashlib.sha256(text.encode()).hexdigest())}


def get(bucket: str, key: str, opts: pulumi.InvokeOptions) -> bytes | None:
    """Return an object's content, or None if it does not exist. Raises `CloudError`."""
    try:
        if key not in (s3.get_objects(bucket=bucket, prefix=key, opts=opts).keys or ()):
            return None
        return (s3.get_object(bucket=bucket, key=key, opts=opts).body or "").encode()
    except Exception as error:  # The SDK raises no more specific type.
        raise CloudError(f"s3://{bucket}/{key}: {error}") from None
