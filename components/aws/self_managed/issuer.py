"""OIDC issuer that lets AWS verify a cluster's service account tokens.

The issuer consists of an IAM OIDC provider and a public S3 bucket. The bucket contains only the OIDC discovery document
and the public keys, which can verify tokens but cannot sign them.
"""

from dataclasses import dataclass

import pulumi
from pulumi_aws import iam, s3

from kube_ha.components.aws import resource_policies
from kube_ha.components.aws.self_managed.backups import UNTAGGED
from kube_ha.components.aws.self_managed.objects import checksum
from kube_ha.control_plane import issuer_documents
from kube_ha.node.addons import pod_identity


@dataclass(frozen=True, kw_only=True)
class IssuerArgs:
    uid: pulumi.Output[str]
    region: str
    keys: pulumi.Output[str]
    """PEM-encoded public keys that verify service account tokens.

    During a key rotation, the value contains both the old and the new key.
    """


class Issuer(pulumi.ComponentResource):
    """OIDC issuer for service account tokens.

    Every Pulumi update publishes the current public keys, so AWS has them at each stage of a key rotation.
    """

    url: pulumi.Output[str]
    provider_arn: pulumi.Output[str]

    def __init__(self, name: str, args: IssuerArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        super().__init__("kube-ha:aws:Issuer", name, None, opts)
        name = f"{name}-issuer"
        child = pulumi.ResourceOptions(parent=self)
        self.url = args.uid.apply(lambda uid: pod_identity.issuer(uid, args.region))
        bucket = s3.Bucket(name, bucket=args.uid.apply(pod_identity.bucket), force_destroy=True, opts=child)
        # Only the bucket policy may grant public access. ACLs may not.
        block = s3.BucketPublicAccessBlock(
            name,
            bucket=bucket.bucket,
            block_public_acls=True,
            block_public_policy=False,
            ignore_public_acls=True,
            restrict_public_buckets=False,
            opts=child,
        )
        documents = {
            issuer_documents.DISCOVERY: self.url.apply(issuer_documents.discovery),
            issuer_documents.KEYS: args.keys.apply(issuer_documents.keys),
        }
        bucket_policy = s3.BucketPolicy(
            name,
            bucket=bucket.bucket,
            policy=pulumi.Output.json_dumps(resource_policies.public_read_policy(bucket.arn, list(documents))),
            opts=pulumi.ResourceOptions(parent=self, depends_on=[block]),
        )
        objects = [
            s3.BucketObjectv2(
                f"{name}-{key}",
                bucket=bucket.bucket,
                key=key,
                content=content,
                metadata=checksum(content),
                content_type="application/json",
                override_provider=UNTAGGED,
                opts=child,
            )
            for key, content in documents.items()
        ]
        provider = iam.OpenIdConnectProvider(
            name,
            url=self.url,
            client_id_lists=[pod_identity.AUDIENCE],
            opts=pulumi.ResourceOptions(parent=self, depends_on=[bucket_policy, *objects]),
        )
        self.provider_arn = provider.arn
        self.register_outputs({"url": self.url, "providerArn": self.provider_arn})
