"""`make rotate-keys`: the keys of service accounts' tokens and of Secrets at rest, in the same steps as authorities."""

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

WITHOUT: Final = "NOW=1 continues all the same, for a key that has leaked: old tokens are refused then"


class ServiceKeys(Rotation):
    """Both together: whoever can read one of them, on a master or in Pulumi's state, can read the other."""

    rotated = KEYS
    trust = """\
API servers also accept tokens and read Secrets of key generation {newest}; generation {signing} still signs and
encrypts."""
    sign = "key generation {newest} signs tokens and encrypts Secrets; then every Secret is written again."
    retire = """\
tokens of key generation {oldest} are no longer accepted, and its key for Secrets leaves the API servers.
Before you confirm, replace every token that kubectl create token made with a --duration of more than an hour, and
restart pods whose programs read their token only once."""

    def __init__(self, *, at_once: bool = False) -> None:
        self.at_once = at_once
        """Whether tokens of before may be turned away."""

    def settle(self, engine: Engine, known: Memory, now: AuthoritySettings) -> None:
        """Have every Secret encrypted with the key of now, also those that a restore has brought since."""
        if now.signing == FIRST:
            return
        restored = read_order(known.store, known.uid)
        with administrator(engine) as kubectl, step("every Secret is written anew"):
            rewriting.encrypt_anew(kubectl)
        done = Encrypted(key=encryption.name(now.signing), generation=restored.generation if restored else 0)
        known.store.put(Keys(known.uid).encrypted, done.encode())

    def prepare(self, engine: Engine, now: AuthoritySettings) -> None:
        """No token of before may be left that a step turns away, nor published keys without the one that signs next."""
        if len(now.trusted) == 1:
            return
        retires = now.signing == now.trusted[-1]
        with administrator(engine) as kubectl:
            since = tokens.signed_since(kubectl)
            kept = tokens.in_secrets(kubectl) if retires else []
            pods = tokens.in_pods(kubectl, since) if retires else []
        if pods:
            say(f"pods that run since before ({len(pods)}): {listed(pods)}")
        if kept:
            self.refuse(
                f"{listed(kept)}: a Secret with a token of generation {now.trusted[0]}; delete it, create it again, and"
                " give the new token to whoever uses the old one"
            )
        if datetime.now(UTC) < (end := since + tokens.LIFE):
            self.refuse(
                f"tokens and published keys of before this step are good until {end.astimezone():%H:%M:%S}: run the"
                " same command again then"
            )

    def refuse(self, why: str) -> None:
        """Raises `RefusedError` unless nothing is to be waited for."""
        if not self.at_once:
            raise RefusedError(f"{why}. {WITHOUT}")
        say(f"not waited for: {why}")
