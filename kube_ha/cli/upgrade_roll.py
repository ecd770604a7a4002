"""Another version of Kubernetes on machine after machine: as many runs of `up` as it takes, and which ones are left."""

import math
import time
from collections.abc import Callable, Mapping
from contextlib import ExitStack, suppress
from typing import Final

from kube_ha.cli.engine import Engine, EngineError
from kube_ha.cli.refused import RefusedError
from kube_ha.cli.up import up
from kube_ha.cli.upgrade_state import Running, Told, running
from kube_ha.cli.way_in import administrator
from kube_ha.settings.kubernetes_version import CHECKS, VERSION
from kube_ha.settings.stack import NAMESPACE
from kube_ha.toolchain.progress import say

STEPS: Final = 2
"""For upgrades in which control plane nodes and groups of workers change one after the other."""
HOLD_SECONDS: Final = 1200.0
"""Without another machine that is through. The pods of a worker have 10 minutes to leave, and it takes some to boot."""
POLL_SECONDS: Final = 5.0


def choose(engine: Engine, version: str) -> None:
    """Write it into the stack's file; the program does not check again what was checked."""
    engine.env[CHECKS] = "no"
    engine.read("config", "set", f"{NAMESPACE}:{VERSION}", version, "--stack", engine.stack)


def roll(engine: Engine, target: str, before: str) -> int:
    """Have every machine replaced by one with `target`, where the stack had `before`; the exit status.

    Raises:
        EngineError: `up` fails, or a machine does not come back with it; says how to go on, and back.
    """
    choose(engine, target)
    try:
        await_first(engine, Told.of(engine), target)
        for _ in range(STEPS):
            up(engine)
            told = Told.of(engine)
            now = await_machines(engine, told, lambda now, told: not now.left(told))
            if told.control_plane == told.workers == target:
                break
    except (EngineError, RefusedError) as error:
        raise EngineError(
            f"{error}\nThe other machines stay as they are. {ways(engine.stack, target, before)}"
        ) from None
    except KeyboardInterrupt:
        say(f"\nA machine that has begun goes on. {ways(engine.stack, target, before)}")
        raise
    say(f"every machine has {target}; stacks/Pulumi.{engine.stack}.yaml has changed: commit it")
    if others := [f"{name} ({version})" for name, version in now.others.items() if version != target]:
        say(f"workers in no group are yours to replace (make worker): {', '.join(others)}")
    return 0


def await_first(engine: Engine, told: Told, target: str) -> None:
    """If the first of two steps has begun, until it is through: the next `up` begins the second, and groups of
    machines do not wait for each other.

    Raises:
        EngineError: a machine does not get there.
    """
    if told.control_plane == told.workers:
        return
    if told.control_plane == told.before[VERSION] == target:
        await_machines(engine, told, lambda now, told: not now.missing(told) and all_have(now.control_plane, target))
    elif told.workers == target:
        # Without an API they cannot be seen, and the way back is how it gets one again.
        with suppress(RefusedError):
            if not all_have(running(engine).grouped, target):
                await_machines(engine, told, lambda now, _: all_have(now.grouped, target))


def all_have(machines: Mapping[str, str], version: str) -> bool:
    """Whether none has another."""
    return set(machines.values()) <= {version}


def await_machines(engine: Engine, told: Told, done: Callable[[Running, Told], bool]) -> Running:
    """The versions that machines run when they are `done`. On this machine, `up` has waited already.

    Raises:
        EngineError: one does not get there.
    """
    said, since = "", time.monotonic()
    through: set[str] = set()
    fewest = math.inf
    with ExitStack() as way_in:
        kubectl = None
        while True:
            now = None
            try:
                kubectl = kubectl or way_in.enter_context(administrator(engine))
                now = Running.of(kubectl.get("nodes")["items"])
            except RefusedError as error:
                # The way in may lead through the machine that is being replaced.
                words = str(error)
            else:
                words = progress(told, now)
                # Machines that come and go without ever serving are no progress.
                ready, behind = now.replaced.keys() - now.left(told).keys(), len(now.behind(told))
                if not ready <= through or behind < fewest:
                    through, fewest, since = through | ready, min(behind, fewest), time.monotonic()
            if words != said:
                say(f"  {words}")
                said = words
            if now and done(now, told):
                return now
            if time.monotonic() - since > HOLD_SECONDS:
                raise EngineError(
                    f"no progress for {HOLD_SECONDS / 60:.0f} minutes: {words}; see /status of each machine"
                )
            time.sleep(POLL_SECONDS)


def progress(told: Told, now: Running) -> str:
    """Which machines are through, and which are left."""
    left = now.left(told)
    through = [f"{name} ({version})" for name, version in now.replaced.items() if name not in left]
    waiting = [f"{name} ({what})" for name, what in left.items()]
    return f"through: {', '.join(through) or 'none'}" + (f"; left: {', '.join(waiting)}" if waiting else "")


def ways(stack: str, target: str, before: str) -> str:
    """On, and back."""
    on = f"To go on: make upgrade STACK={stack} TO={target}"
    return on if before == target else f"{on}; to go back: make upgrade STACK={stack} TO={before}"
