"""`kube-ha rotate-keys`: rotates the service account signing key and the Secret encryption key, in the same steps as
CAs.
"""

from datetime import UTC, datetime
from typing import Final

from kube_ha.cli import rewriting, tokens
from kube_ha.cli.authorities import KEYS
from kube_ha.cli.engine import Engine
from kube_ha.cli.object_store import Memory
from kube_ha.cli.refused import RefusedError
from kube_ha.cli.restore_source import listed
from kube_ha.cli.rotation import Rotation
from kube_ha.cli.way_in import administrator
from kube_ha.node.agent.base.common_objects import read_order
from kube_ha.node.etcd.record import Encrypted, Keys
from kube_ha.node.kubernetes import encryption
from kube_ha.settings.authorities import FIRST, AuthoritySettings
from kube_ha.toolchain.progress import say, step

WITHOUT: Final = "If a key has leaked, add --now to continue anyway. Old tokens are then rejected"


class ServiceKeys(Rotation):
    """Rotates both keys together, because anyone who can read one key on a node or in the state can also read the
    other.
    """

    rotated = KEYS
    trust = (
        "API servers also accept tokens and read Secrets of key generation {newest}. Generation {signing} still"
        " signs and encrypts."
    )
    sign = "key generation {newest} signs tokens and encrypts Secrets. All Secrets are then re-encrypted."
    retire = (
        "tokens of key generation {oldest} are rejected, and its encryption key is removed from the API"
        " servers.\nBefore you confirm, replace every token from `kubectl create token` with a --duration of"
        " more than one hour,\nand restart pods that read their token only at startup."
    )

    def __init__(self, *, at_once: bool = False) -> None:
        self.at_once = at_once
        """Whether to continue even though old tokens that are still in use will be rejected."""

    def settle(self, engine: Engine, known: Memory, now: AuthoritySettings) -> None:
        """Re-encrypt every Secret with the current key, including Secrets that a restore brought back."""
        if now.signing == FIRST:
            return
        restored = read_order(known.store, known.uid)
        with administrator(engine) as kubectl, step("re-encrypting all Secrets"):
            rewriting.encrypt_anew(kubectl)
        marker = Encrypted(key=encryption.name(now.signing), generation=restored.generation if restored else 0)
        known.store.put(Keys(known.uid).encrypted, marker.encode())

    def prepare(self, engine: Engine, now: AuthoritySettings) -> None:
        """Check that no old token is still in use, and that cached copies of the published keys have expired."""
        if len(now.trusted) == 1:
            return
        is_retiring = now.signing == now.trusted[-1]
        with administrator(engine) as kubectl:
            since = tokens.signed_since(kubectl)
            old_secrets = tokens.in_secrets(kubectl) if is_retiring else []
            pods = tokens.in_pods(kubectl, since) if is_retiring else []
        if pods:
            say(f"pods that started before the signing key changed ({len(pods)}): {listed(pods)}")
        if old_secrets:
            self.refuse(
                f"these Secrets hold a token of key generation {now.trusted[0]}: {listed(old_secrets)}. Delete and"
                " recreate each Secret, then give the new token to its clients"
            )
        if datetime.now(UTC) < (end := since + tokens.LIFE):
            self.refuse(
                "tokens and cached public keys from before the last step are valid until"
                f" {end.astimezone():%H:%M:%S}. Run this command again after that time"
            )

    def refuse(self, why: str) -> None:
        """Raise `RefusedError`, or only print a warning if `--now` was given."""
        if not self.at_once:
            raise RefusedError(f"{why}. {WITHOUT}")
        say(f"continuing because of --now: {why}")
