"""Write and read small JSON objects in the stack's bucket, with the credentials of the stack's AWS provider."""

import pulumi
from pulumi_aws import s3

from kube_ha.components.aws.self_managed.backups import UNTAGGED, Backups


def put(
    name: str, store: Backups, key: str, content: pulumi.Output[str], opts: pulumi.ResourceOptions
) -> pulumi.CustomResource:
    return s3.BucketObjectv2(
        name,
        bucket=store.bucket,
        key=key,
        content=content,
        content_type="application/json",
        override_provider=UNTAGGED,
        # The content may hold secrets, so the bucket must be encrypted and private first.
        opts=pulumi.ResourceOptions.merge(opts, pulumi.ResourceOptions(depends_on=store.protections)),
    )


def get(bucket: str, key: str, opts: pulumi.InvokeOptions) -> bytes | None:
    if key not in (s3.get_objects(bucket=bucket, prefix=key, opts=opts).keys or ()):
        return None
    return s3.get_object(bucket=bucket, key=key, opts=opts).body.encode()
