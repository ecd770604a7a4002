"""Cloud KMS key that encrypts a control plane's data in one region."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Final

import pulumi
from pulumi_gcp import kms

ROTATION_DAYS: Final = 90
DELETION_DAYS: Final = 30
"""Days during which a deleted key version can be restored. This is Google's default.

After that time, data that the version encrypted is lost.
"""
DAY: Final = 86_400


@dataclass(frozen=True, kw_only=True)
class KeyArgs:
    region: str
    users: Mapping[str, pulumi.Input[str]]
    """Maps a short label to each IAM member that may use the KMS key.

    The label becomes part of the Pulumi name of the member's IAM binding.
    """
    outlives_the_stack: bool
    """Whether to keep the key when the stack is destroyed, because retained backups need it."""
    users_key: str | None = None
    """ID of the user's own key. The component then creates only the grants."""


class Key(pulumi.ComponentResource):
    """Cloud KMS key ring with one automatically rotated key.

    Google Cloud does not allow deleting a key ring or reusing its name.
    """

    id: pulumi.Output[str]
    """ID of the KMS key. The output resolves only after the IAM members that use the key have been granted access."""

    def __init__(self, name: str, args: KeyArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        super().__init__("kube-ha:gcp:Key", name, None, opts)
        key = None if args.users_key else self.create_key(name, args)
        key_id = key.id if key else str(args.users_key)
        grants = [
            kms.CryptoKeyIAMMember(
                f"{name}-{user}",
                crypto_key_id=key_id,
                role="roles/cloudkms.cryptoKeyEncrypterDecrypter",
                member=member,
                # A retained key needs its grants to decrypt the backups. Other clusters may share the user's key.
                opts=pulumi.ResourceOptions(
                    parent=key or self, protect=False, retain_on_delete=args.outlives_the_stack or key is None
                ),
            )
            for user, member in args.users.items()
        ]
        self.id = pulumi.Output.all(key_id, *[grant.etag for grant in grants]).apply(lambda values: str(values[0]))
        self.register_outputs({"id": self.id})

    def create_key(self, name: str, args: KeyArgs) -> kms.CryptoKey:
        protected = pulumi.ResourceOptions(protect=True, retain_on_delete=args.outlives_the_stack)
        ring = kms.KeyRing(name, location=args.region, opts=protected.merge(pulumi.ResourceOptions(parent=self)))
        return kms.CryptoKey(
            name,
            key_ring=ring.id,
            purpose="ENCRYPT_DECRYPT",
            rotation_period=f"{ROTATION_DAYS * DAY}s",
            destroy_scheduled_duration=f"{DELETION_DAYS * DAY}s",
            opts=protected.merge(pulumi.ResourceOptions(parent=ring)),
        )
