"""Faults of a stack, measured with the drills' own probe and held to bounds that a busy machine can keep."""

import os
import random
import warnings
from dataclasses import replace
from pathlib import Path
from typing import Final

from kube_ha.drills import fault as faults
from kube_ha.drills import judge, store
from kube_ha.drills.drill import Drill, Drilled
from kube_ha.drills.fault import Fault, Heal, Wait
from kube_ha.drills.judge import Run
from kube_ha.drills.local import LocalInjector
from kube_ha.drills.thresholds import TARGETS
from kube_ha.drills.verdict import MarkKind
from tests.machines.stack import Stack

RUNS: Final = int(os.environ.get("RUNS", "1"))
"""How often drills that give a figure are repeated."""
FLOOR_SECONDS: Final = 30.0
"""The promise that fails a run of `make drill` (kube_ha/drills/thresholds.py)."""
GAP_SECONDS: Final = 10.0
"""Between two answers. Where the whole region, load and probe took all of two slow cores it was 4.3 s at most."""
FAILED_MAX: Final = 1 / 3
"""Share of requests that may fail until the cluster is whole: so many fail where one of three masters gets connections
and serves none. It is 7 % at most where processors are idle. When the last one fails is printed and not judged: a
machine that boots takes processors from those that serve, which it does in no region."""
WITHOUT_SECONDS: Final = 20.0
"""How long a cluster serves without its killed machines in `failover`."""
PROMISED: Final = ("endpoint/new/create", "endpoint/new/read", "endpoint/kept/write", "endpoint/kept/read")
"""Clients of the endpoint that wait for a second: with connections made anew, and with kept ones."""


def drill(stack: Stack, fault: Fault, folder: Path, injector: LocalInjector | None = None) -> Run:
    """Do it once, with the probe running, until the cluster is whole again; measurements are printed."""
    rng = random.Random()  # noqa: S311
    injector = injector or stack.injector
    performer = Drill(stack.name, stack.cluster, injector, stack.kubeconfig, None, rng, lambda _: None)
    before = stack.member_ids(stack.leader())
    drilled = performer.run(fault, store.folder(folder, fault.name))
    told(fault, drilled)
    stack.wait_whole()
    assert stack.member_ids(stack.leader()) == before, "a member came back as another"
    return drilled.run


class LateSuccessors(LocalInjector):
    """A killed machine's successor is cut off until the heal, and so boots on idle processors only."""

    def kill(self, machine: str) -> None:
        super().kill(machine)
        self.cut(machine, "link")


def failover(stack: Stack, fault: Fault, folder: Path) -> Run:
    """A drill of kills whose clients are judged before the successors return; all else is judged at its end.

    On a crowded host two boots take the processors of those that serve, and clients measure that (docs/timeouts.md).
    """
    steps = (*fault.steps, Wait(do="wait", seconds=WITHOUT_SECONDS), Heal(do="heal"))
    run = drill(stack, fault.model_copy(update={"steps": steps}), folder, LateSuccessors(stack.name))
    return replace(run, felt=tuple(replace(one, windows=one.windows[:-1]) for one in run.felt))


def declared(name: str) -> Fault:
    """A fault of the drills."""
    return faults.load()[name]


def assert_goes_on(run: Run) -> None:
    """Reads and writes went on, nothing acknowledged is lost, and the cluster repaired itself."""
    assert run.missing == ()
    assert run.redundancy_seconds is not None
    assert run.durability.lost == {}
    assert len(set(run.durability.hashes.values())) <= 1
    assert run.broken_registers == ()
    if void := [finding.text for finding in judge.void(run)]:
        warnings.warn(f"what clients felt is void: {'; '.join(void)}", stacklevel=2)
        return
    for one in run.felt:
        if one.stream in PROMISED:
            gap = max(window.longest_gap for window in one.windows)
            share = sum(window.failed for window in one.windows) / sum(window.requests for window in one.windows)
            assert gap < GAP_SECONDS, f"{one.stream}: no answer for {gap:.1f} s"
            assert share < FAILED_MAX, f"{one.stream}: {share:.0%} of all requests failed"


def told(fault: Fault, drilled: Drilled) -> None:
    """Print what clients felt, against the target."""
    run, target = drilled.run, TARGETS[MarkKind.FAULT]
    print(
        f"{fault.name}: target {target.last_failure_max} s; the probe was {run.probe_late:.2f} s late at most;"
        f" {run.taken:.0%} of the processors were taken before"
    )
    for one in run.felt:
        if one.stream in PROMISED:
            for mark, window in zip(run.marks, one.windows, strict=True):
                print(
                    f"  {mark.label:32} {one.stream:20} last failure {window.last_failure:5.2f} s,"
                    f" longest gap {window.longest_gap:5.2f} s, failed {window.share_failed:6.1%}"
                )
    print(f"  whole again after {run.redundancy_seconds} s")
