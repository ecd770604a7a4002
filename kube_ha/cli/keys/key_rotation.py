"""`kube-ha rotate-keys`: rotates the service account signing key and the Secret encryption key.

As in a CA rotation, there are three steps: trust the new keys, start to use them, and remove the old keys.
"""

from typing import Final

from kube_ha.cli.access.api_access import admin_kubectl
from kube_ha.cli.base.engine import Engine
from kube_ha.cli.keys.rotation import Rotation
from kube_ha.operations.base.object_store import ClusterStorage
from kube_ha.operations.keys import client_checks, reencryption
from kube_ha.operations.keys.generations import SERVICE_KEYS
from kube_ha.settings.authorities import FIRST, AuthoritySettings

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
        if current.signing != FIRST and not reencryption.is_recorded(storage, current.signing):
            with admin_kubectl(engine) as kubectl:
                reencryption.reencrypt_and_record(kubectl, storage, current.signing)

    def check_next_step(self, engine: Engine, current: AuthoritySettings) -> None:
        if len(current.trusted) > 1:
            with admin_kubectl(engine) as kubectl:
                for risk in client_checks.token_risks(kubectl, current):
                    self.refuse_unless_forced(risk)
