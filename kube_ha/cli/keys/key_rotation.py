"""`kube-ha rotate-keys`: rotates the service account signing key and the Secret encryption key.

As in a CA rotation, there are three steps: trust the new keys, start to use them, and remove the old keys.
"""

from datetime import UTC, datetime
from typing import Final

from kube_ha.cli.access.api_access import admin_kubectl
from kube_ha.cli.backup.restore_source import format_names
from kube_ha.cli.base.engine import Engine
from kube_ha.cli.base.object_store import ClusterStorage
from kube_ha.cli.keys import reencryption, tokens
from kube_ha.cli.keys.key_generations import SERVICE_KEYS
from kube_ha.cli.keys.rotation import Rotation
from kube_ha.node.base.common_objects import read_order
from kube_ha.node.etcd.record import Encrypted, Keys
from kube_ha.node.keys import encryption
from kube_ha.settings.authorities import FIRST, AuthoritySettings
from kube_ha.toolchain.progress import print_info, step

NOW_HINT: Final = (
    "If a key has leaked, add --now to continue anyway. Tokens that the old key signed will then stop working"
)


class ServiceKeyRotation(Rotation):
    """Rotation of the service account signing key and the Secret encryption key.

    The two keys are rotated together, because anyone who can read one of them can also read the other.
    """

    key_set = SERVICE_KEYS
    trust = (
        "the API servers start to accept new keys (generation {newest}) in addition to the current"
        " keys.\nThe current keys (generation {signing}) still sign tokens and encrypt Secrets."
    )
    sign = (
        "the new keys (generation {newest}) start to sign tokens and encrypt Secrets. All Secrets are then"
        " re-encrypted."
    )
    retire = (
        "the old keys (generation {oldest}) are removed from the API servers. Tokens that they signed stop"
        " working.\nBefore you confirm, replace every token that `kubectl create token` issued for more than"
        " one hour.\nAlso restart pods that read their token only at startup."
    )
    now_hint = NOW_HINT

    def finish_step(self, engine: Engine, storage: ClusterStorage, current: AuthoritySettings) -> None:
        """Re-encrypt every Secret with the current encryption key.

        This also covers Secrets from an etcd restore, which may use an older key.
        """
        if current.signing == FIRST:
            return
        restored = read_order(storage.store, storage.uid)
        with admin_kubectl(engine) as kubectl, step("re-encrypting all Secrets"):
            reencryption.reencrypt_secrets(kubectl)
        marker = Encrypted(key=encryption.name(current.signing), generation=restored.generation if restored else 0)
        storage.store.put(Keys(storage.uid).encrypted, marker.encode())

    def check_next_step(self, engine: Engine, current: AuthoritySettings) -> None:
        """Check that the next key rotation step is safe for clients.

        Service account tokens from the old key must no longer be in use. External caches of the API server's public
        keys must have expired.
        """
        if len(current.trusted) == 1:
            return
        is_retiring = current.signing == current.trusted[-1]
        with admin_kubectl(engine) as kubectl:
            since = tokens.signed_since(kubectl)
            old_secrets = tokens.secrets_with_old_tokens(kubectl) if is_retiring else []
            pods = tokens.pods_with_old_tokens(kubectl, since) if is_retiring else []
        if pods:
            print_info(
                f"these {len(pods)} pod(s) started before the signing key changed, and may still use an old"
                f" token: {format_names(pods)}"
            )
        if old_secrets:
            self.refuse_unless_forced(
                f"these Secrets hold tokens from the old signing key (generation {current.trusted[0]}):"
                f" {format_names(old_secrets)}. Delete and recreate each Secret. Then give the new token to"
                " its clients"
            )
        if datetime.now(UTC) < (end := since + tokens.TOKEN_LIFETIME):
            self.refuse_unless_forced(
                f"it is too early for the next key rotation step. Until {end.astimezone():%H:%M:%S}, clients"
                " may still use old tokens or a cached copy of the old public keys. Run this command again"
                " after that time"
            )
