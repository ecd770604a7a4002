"""Runs a drill on a stack and asserts its invariants. Seconds are printed; `make drill` judges them."""

import os
import random
from pathlib import Path
from typing import Final

from kube_ha.drills import fault as faults
from kube_ha.drills import store
from kube_ha.drills.drill import Drill, DrillResult
from kube_ha.drills.fault import Fault, Heal
from kube_ha.drills.judge import Run
from kube_ha.drills.local import LocalInjector
from kube_ha.drills.outage import MarkKind
from kube_ha.drills.thresholds import TARGETS
from tests.support.machines.stack import Stack
from tests.support.machines.steady_writer import PAUSE_SECONDS, writing

RUNS: Final = int(os.environ.get("RUNS", "1"))
"""How often drills that give a figure are repeated."""
PACE: Final = 5
"""As `make drill PACE=5`. At full pace the probe alone can saturate two slow cores, and no machine boots beside it."""
PROMISED: Final = ("endpoint/new/create", "endpoint/new/read", "endpoint/kept/write", "endpoint/kept/read")
"""Clients of the endpoint that wait for a second: with connections made anew, and with kept ones."""


class HealsAfterService(LocalInjector):
    """Ends a cut only after the cluster has served writes without the machines that are cut off."""

    stack: Stack

    def heal(self) -> None:
        try:
            if any(view.cuts for view in self.stack.machines().values()):
                with writing(self.stack, pause=PAUSE_SECONDS):
                    pass
        finally:
            super().heal()


class LateSuccessors(HealsAfterService):
    """Also cuts a killed machine off, so that service has to resume without its replacement."""

    def kill(self, machine: str) -> None:
        super().kill(machine)
        self.cut(machine, "link")


def drill(
    stack: Stack, fault: Fault, folder: Path, kind: type[HealsAfterService] = HealsAfterService, pace: int = PACE
) -> Run:
    """Run a drill once. Assert that no acknowledged write is lost, and that the same cluster is complete again."""
    injector = kind(stack.name)
    injector.stack = stack
    chance = random.Random()  # noqa: S311
    performer = Drill(stack.name, stack.cluster, injector, stack.kubeconfig, None, chance, lambda _: None, pace)
    before = stack.member_ids(stack.leader())
    drilled = performer.run(fault, store.next_run_directory(folder, fault.name))
    told(fault, drilled)
    stack.wait_for_redundancy()
    assert stack.member_ids(stack.leader()) == before, "a member came back with another ID"
    run = drilled.run
    assert run.missing == ()
    assert run.redundancy_seconds is not None
    assert run.durability.acknowledged > 0
    assert run.durability.lost == {}
    assert len(set(run.durability.hashes.values())) <= 1
    assert run.broken_registers == ()
    return run


def failover(stack: Stack, fault: Fault, folder: Path) -> Run:
    """Run a drill of kills, and also assert that service resumes before the machines are replaced."""
    return drill(stack, fault.model_copy(update={"steps": (*fault.steps, Heal(do="heal"))}), folder, LateSuccessors)


def declared(name: str) -> Fault:
    """A fault of the drills."""
    return faults.load()[name]


def told(fault: Fault, drilled: DrillResult) -> None:
    """Print what clients saw, against the target."""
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
