"""Open an S3 bucket without its stack."""

from collections.abc import Mapping

import boto3
from botocore.exceptions import ClientError

from kube_ha.cli.backup.bare_bucket import cluster_ids
from kube_ha.operations.base.refused import RefusedError
from kube_ha.operations.clouds.aws.session import Aws, explain_errors
from kube_ha.operations.clouds.aws.store import AwsStore


def open_bucket(name: str, provider: Mapping[str, str]) -> tuple[AwsStore, list[str]]:
    """Return a client for a bucket in any region, and the IDs of the clusters that have data in it."""
    with explain_errors(provider.get("profile")):
        # The first request only needs a region of the right partition. S3 answers with the bucket's region.
        start = provider.get("region") or boto3.Session(profile_name=provider.get("profile")).region_name or "us-east-1"
        try:
            headers = Aws(start, provider).client("s3").head_bucket(Bucket=name)["ResponseMetadata"]["HTTPHeaders"]
        except ClientError as error:
            if error.response["Error"]["Code"] not in ("403", "404"):
                raise
            raise RefusedError(
                f"the S3 bucket {name} does not exist, or your credentials may not read it. `aws s3 ls` lists the"
                " buckets of your account"
            ) from None
        aws = Aws(headers.get("x-amz-bucket-region", start), provider)
        return AwsStore(name, aws), list_clusters(aws, name)


def list_clusters(aws: Aws, bucket: str) -> list[str]:
    listing = aws.client("s3").list_objects_v2(Bucket=bucket, Prefix="clusters/", Delimiter="/")
    return cluster_ids(entry["Prefix"] for entry in listing.get("CommonPrefixes", []))
