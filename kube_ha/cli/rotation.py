"""`make rotate-authorities`, `make rotate-keys`: the next step of a rotation, once the last one is whole."""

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
"""How long a step may take to reach the last machine; each is away for one to five minutes in a cloud."""
POLL_SECONDS: Final = 5.0


class Rotation(ABC):
    """The rotation of one kind of keys: its steps' names, their prerequisites, and the work left after them."""

    rotated: ClassVar[Rotated]
    trust: ClassVar[str]
    sign: ClassVar[str]
    retire: ClassVar[str]

    @abstractmethod
    def settle(self, engine: Engine, known: Memory, now: AuthoritySettings) -> None:
        """Do what is left of a step after its last machine; again, it does what an interruption left. Raises
        `EngineError`."""

    @abstractmethod
    def prepare(self, engine: Engine, now: AuthoritySettings) -> None:
        """Say who is not ready for the step after `now`. Raises `RefusedError` where that must not be."""

    def explain(self, now: AuthoritySettings) -> str:
        """The next step's effect, and its prerequisites."""
        text = self.retire if len(now.trusted) == 2 else self.trust
        if now.signing != now.following.signing:
            text = self.sign
        return text.format(signing=now.signing, oldest=now.trusted[0], newest=now.following.trusted[-1])


class Authorities(Rotation):
    """The four certificate authorities."""

    rotated = AUTHORITIES
    trust = "every machine also trusts CA generation {newest}; generation {signing} still signs."
    sign = """\
CA generation {newest} signs; both are trusted.
Before you confirm, give all users the current kubeconfig (make kubeconfig), and replace every worker that joined before
the last step: neither trusts generation {newest} yet."""
    retire = """\
CA generation {oldest} is no longer trusted, and its keys are deleted.
Before you confirm, give all users the current kubeconfig (make kubeconfig), and replace every worker that joined before
generation {newest} signed: certificates of generation {oldest} are refused afterwards."""

    def settle(self, engine: Engine, known: Memory, now: AuthoritySettings) -> None:
        pod_trust.settle(engine)

    def prepare(self, engine: Engine, now: AuthoritySettings) -> None:
        if now.signing != now.following.signing and (workers := pod_trust.workers_of_before(engine)):
            say(f"workers to replace first ({len(workers)}): {', '.join(workers)}")


def rotate(engine: Engine, rotation: Rotation, *, yes: bool) -> int:
    """Take the next step and wait until every machine has; the exit status.

    Raises:
        RefusedError: the last step is not whole, or somebody said no.
        EngineError: a machine is not replaced, or what is left of a step is not done, in time.
    """
    known, rotated = memory(engine), rotation.rotated
    plane = deployed(engine)
    if plane is None:
        raise RefusedError(f"stack {engine.stack} is not up, or its control plane is managed: nothing to rotate")
    now, wanted = rotated.of(plane), rotated.wanted(configuration.settings(engine))
    if now != wanted:
        raise RefusedError(
            f"stack {engine.stack} is set to {said(wanted)}, and runs with {said(now)}: make up STACK={engine.stack}"
        )
    if late := behind(plane, presences(known), rotated, now):
        raise RefusedError(f"{', '.join(late)}: without {said(now)} yet: the last step is still rolling")
    # The last step may have been left between its last machine and this.
    rotation.settle(engine, known, now)
    following = now.following
    say(f"Next step: {rotation.explain(now)}")
    rotation.prepare(engine, now)
    if not yes:
        confirm(engine.stack, "take this step")
    write(engine, rotated, following)
    if (status := up(engine)) != 0:
        return status
    await_all(engine, known, rotated, following)
    rotation.settle(engine, known, following)
    console.print(f"every machine has {said(following)}; stacks/Pulumi.{engine.stack}.yaml has changed: commit it")
    return 0


def behind(
    declared: Mapping[str, Any], machines: Iterable[Mapping[str, Any]], rotated: Rotated, wanted: AuthoritySettings
) -> Sequence[str]:
    """Machines that have not said that they started with these generations."""
    names = {machine["name"] for holders in rotated.held_by for machine in declared[holders]}
    return sorted(names - {one["machine"] for one in machines if rotated.of(one) == wanted})


def await_all(engine: Engine, known: Memory, rotated: Rotated, wanted: AuthoritySettings) -> None:
    """Until every machine was replaced by one with these generations. `up` waits for it on this machine only.

    Raises:
        EngineError: it takes too long; a machine that does not become whole stops the roll.
    """
    plane, end, said_last = deployed(engine), time.monotonic() + ROLL_SECONDS, ""
    while plane and (late := ", ".join(behind(plane, presences(known), rotated, wanted))):
        if time.monotonic() > end:
            raise EngineError(f"{late}: still not replaced after {ROLL_SECONDS / 60:.0f} minutes; see /status of each")
        if late != said_last:
            console.print(f"  waiting for {late}", highlight=False)
            said_last = late
        time.sleep(POLL_SECONDS)
