"""By what AWS knows the tokens of a cluster's service accounts: two documents that everybody may read, and a provider.

The bucket has nothing else in it. Its documents hold public keys: with those tokens are checked, not made.
"""

from dataclasses import dataclass

import pulumi
from pulumi_aws import iam, s3

from kube_ha.components.aws import policies
from kube_ha.components.aws.self_managed.backups import UNTAGGED
from kube_ha.control_plane import issuer_documents
from kube_ha.node.kubernetes import pod_identity


@dataclass(frozen=True, kw_only=True)
class IssuerArgs:
    """The inputs of an issuer."""

    uid: pulumi.Output[str]
    region: str
    keys: pulumi.Output[str]
    """Public, of all generations that are trusted, PEM."""


class Issuer(pulumi.ComponentResource):
    """Its keys are those of the stack at every `up`, so also at every step of a rotation."""

    url: pulumi.Output[str]
    provider_arn: pulumi.Output[str]
    """By which a role says that it trusts the cluster's service accounts."""

    def __init__(self, name: str, args: IssuerArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        super().__init__("kube-ha:aws:Issuer", name, None, opts)
        name = f"{name}-issuer"
        child = pulumi.ResourceOptions(parent=self)
        self.url = args.uid.apply(lambda uid: pod_identity.issuer(uid, args.region))
        store = s3.Bucket(name, bucket=args.uid.apply(pod_identity.bucket), force_destroy=True, opts=child)
        # Its policy alone says what is public.
        block = s3.BucketPublicAccessBlock(
            name,
            bucket=store.bucket,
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
        readable = s3.BucketPolicy(
            name,
            bucket=store.bucket,
            policy=pulumi.Output.json_dumps(policies.published(store.arn, list(documents))),
            opts=pulumi.ResourceOptions(parent=self, depends_on=[block]),
        )
        published = [
            s3.BucketObjectv2(
                f"{name}-{key}",
                bucket=store.bucket,
                key=key,
                content=content,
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
            opts=pulumi.ResourceOptions(parent=self, depends_on=[readable, *published]),
        )
        self.provider_arn = provider.arn
        self.register_outputs({"url": self.url, "providerArn": self.provider_arn})
