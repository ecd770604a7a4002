"""`kube-ha rotate-cas` and `kube-ha rotate-keys`: perform the next step of a rotation once the previous step is
complete.
"""

import time
from abc import ABC, abstractmethod
from collections.abc import Iterable, Mapping, Sequence
from typing import Any, ClassVar, Final

from kube_ha.cli import configuration, pod_trust
from kube_ha.cli.authorities import AUTHORITIES, Rotated, deployed, said, write
from kube_ha.cli.confirmation import confirm
from kube_ha.cli.engine import Engine, EngineError
from kube_ha.cli.object_store import Memory, memory
from kube_ha.cli.refused import RefusedError
from kube_ha.cli.restore import presences
from kube_ha.cli.up import up
from kube_ha.settings.authorities import AuthoritySettings
from kube_ha.toolchain.progress import console, say

ROLL_SECONDS: Final = 3600.0
"""Maximum time for a step to reach all machines. In a cloud, each replacement takes one to five minutes."""
POLL_SECONDS: Final = 5.0


class Rotation(ABC):
    """One kind of key rotation: the descriptions of its three steps, their preconditions and their follow-up work."""

    rotated: ClassVar[Rotated]
    trust: ClassVar[str]
    sign: ClassVar[str]
    retire: ClassVar[str]

    @abstractmethod
    def settle(self, engine: Engine, known: Memory, now: AuthoritySettings) -> None:
        """Complete a step after all machines are replaced. Must be safe to repeat. Raise `EngineError` on failure."""

    @abstractmethod
    def prepare(self, engine: Engine, now: AuthoritySettings) -> None:
        """Report anything that is not ready for the next step. Raise `RefusedError` if the step would be unsafe."""

    def explain(self, now: AuthoritySettings) -> str:
        """Describe the next step's effect and what the user must do first."""
        text = self.retire if len(now.trusted) == 2 else self.trust
        if now.signing != now.following.signing:
            text = self.sign
        return text.format(signing=now.signing, oldest=now.trusted[0], newest=now.following.trusted[-1])


class Authorities(Rotation):
    rotated = AUTHORITIES
    trust = "every machine also trusts CA generation {newest}. Generation {signing} still signs certificates."
    sign = (
        "CA generation {newest} signs certificates. Both generations are trusted.\nBefore you confirm, give all"
        " users the current kubeconfig (`kube-ha kubeconfig`), and replace every worker that\njoined before the"
        " last step. Older kubeconfigs and workers do not trust generation {newest}."
    )
    retire = (
        "CA generation {oldest} is no longer trusted, and its keys are deleted.\nBefore you confirm, give all"
        " users the current kubeconfig (`kube-ha kubeconfig`), and replace every worker that\njoined before"
        " generation {newest} started signing. Certificates of generation {oldest} will be rejected."
    )

    def settle(self, engine: Engine, known: Memory, now: AuthoritySettings) -> None:
        pod_trust.settle(engine)

    def prepare(self, engine: Engine, now: AuthoritySettings) -> None:
        if now.signing != now.following.signing and (workers := pod_trust.workers_of_before(engine)):
            say(f"workers to replace first ({len(workers)}): {', '.join(workers)}")


def rotate(engine: Engine, rotation: Rotation, *, yes: bool) -> int:
    """Perform the next step and wait until it has reached every machine.

    Raises:
        RefusedError: The previous step is incomplete, or the user did not confirm.
        EngineError: A machine replacement or the follow-up work timed out.
    """
    storage, key_set = memory(engine), rotation.rotated
    declaration = deployed(engine)
    if declaration is None:
        raise RefusedError(f"nothing to rotate: stack {engine.stack} is not deployed, or its control plane is managed")
    current, desired = key_set.of(declaration), key_set.wanted(configuration.settings(engine))
    if current != desired:
        raise RefusedError(
            f"stack {engine.stack} is configured with ({said(desired)}) but deployed with ({said(current)}). Run"
            f" `kube-ha up --stack {engine.stack}` first"
        )
    if pending := behind(declaration, presences(storage), key_set, current):
        raise RefusedError(
            f"the previous step ({said(current)}) has not reached {', '.join(pending)} yet. Wait for the replacement to"
            " finish, then run this command again"
        )
    # The previous run may have been interrupted after the last replacement, before its follow-up work.
    rotation.settle(engine, storage, current)
    following = current.following
    say(f"Next step: {rotation.explain(current)}")
    rotation.prepare(engine, current)
    if not yes:
        confirm(engine.stack, "perform this step")
    write(engine, key_set, following)
    if (status := up(engine)) != 0:
        return status
    await_all(engine, storage, key_set, following)
    rotation.settle(engine, storage, following)
    console.print(f"all machines now use {said(following)}. Commit the changed file stacks/Pulumi.{engine.stack}.yaml")
    return 0


def behind(
    declared: Mapping[str, Any], machines: Iterable[Mapping[str, Any]], rotated: Rotated, wanted: AuthoritySettings
) -> Sequence[str]:
    """Return the machines that have not reported starting with these generations."""
    names = {machine["name"] for role in rotated.held_by for machine in declared[role]}
    return sorted(names - {record["machine"] for record in machines if rotated.of(record) == wanted})


def await_all(engine: Engine, known: Memory, rotated: Rotated, wanted: AuthoritySettings) -> None:
    """Wait until every machine runs with these generations. `up` itself waits only for local stacks.

    Raises:
        EngineError: The wait timed out. One unhealthy machine stops the rollout.
    """
    declaration, deadline, last_printed = deployed(engine), time.monotonic() + ROLL_SECONDS, ""
    while declaration and (pending := ", ".join(behind(declaration, presences(known), rotated, wanted))):
        if time.monotonic() > deadline:
            raise EngineError(
                f"still not replaced after {ROLL_SECONDS / 60:.0f} minutes: {pending}. An unhealthy machine stops"
                f" the rollout. Check `kube-ha status --stack {engine.stack}`"
            )
        if pending != last_printed:
            console.print(f"  waiting for {pending}", highlight=False)
            last_printed = pending
        time.sleep(POLL_SECONDS)
