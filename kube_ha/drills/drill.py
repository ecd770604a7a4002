"""One drill: probe, inject the fault, undo it, wait for full redundancy, and read everything back."""

import json
import random
import time
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, field, replace
from functools import partial
from pathlib import Path
from typing import Final

from kube_ha.drills import (
    application,
    generator,
    latency,
    linearizability,
    probe,
    raised,
    record,
    registers,
    server_latency,
    verdict,
)
from kube_ha.drills import fault as faults
from kube_ha.drills.api import ApiError
from kube_ha.drills.child import Child, child
from kube_ha.drills.cluster import API_PORT, Cluster, UnhealthyError, UnreadyError, scenario
from kube_ha.drills.conditions import Conditions, conditions
from kube_ha.drills.definitions import forget
from kube_ha.drills.drain import uncordon
from kube_ha.drills.fault import AnyStep, Fault
from kube_ha.drills.injector import Injector
from kube_ha.drills.judge import Run
from kube_ha.drills.latency import Latency
from kube_ha.drills.load import Declaration
from kube_ha.drills.probe import TIMEOUTS
from kube_ha.drills.readback import read_back
from kube_ha.drills.record import APPLICATION, Connection, Record
from kube_ha.drills.server_latency import Served
from kube_ha.drills.strike import strike, words
from kube_ha.drills.verdict import Felt, Mark, MarkKind
from kube_ha.local.provider.processors import Ticks
from kube_ha.toolchain.progress import heartbeat
from kube_ha.waiting import comes_true, remaining

BASELINE_SECONDS: Final = 3.2
TAIL_SECONDS: Final = 2.0
"""How long the probe goes on after full redundancy is restored."""
START_SECONDS: Final = 30.0
"""A process that has written nothing after this has failed, and says so when it is ended."""
START_POLL_SECONDS: Final = 0.02
POLL_SECONDS: Final = 0.5
NOTICE_SECONDS: Final = 1.0
"""A target may still look healthy just after the fault."""
LEADER_SECONDS: Final = 1.0
STOPPING_SECONDS: Final = 120.0
"""A cloud's API answers before its machine stops, and until then the cluster looks healthy."""
BESIDE_PACE: Final = 4.0
"""How many times longer the API's clients wait between requests where those of an application are measured."""


@dataclass
class Trace:
    """The drill's actions and observations, beside the records. Times are monotonic seconds."""

    start: float = 0.0
    end: float = 0.0
    marks: list[Mark] = field(default_factory=list)
    targets: list[str] = field(default_factory=list)
    leaders: list[tuple[float, str | None]] = field(default_factory=list)
    """etcd's leaders, each with its start, as seen from outside about once a second."""
    alerts: list[raised.Raised] = field(default_factory=list)
    redundancy_seconds: float | None = None
    probe_cpu: float = 0.0
    """Share of one core that the probe took."""
    probe_late: float = 0.0
    """Seconds by which the probe was later with a request than it meant to be, at most."""
    taken: float = 0.0
    """Share of this machine's processors that was taken before the fault."""


@dataclass(frozen=True)
class Drilled:
    """A finished drill."""

    run: Run
    trace: Trace
    records: Path
    conditions: Conditions
    at: float
    """When it was finished, in seconds of Unix time."""
    scenario: str = "production"
    """Of the cluster: it says which floors hold."""


def judged_again(drilled: Drilled) -> Drilled:
    """The same drill, with the client-visible outage counted from its records as the verdict counts it now.

    Raises:
        OSError: its records cannot be read.
    """
    felt, latencies = _clients(record.read(drilled.records), drilled.trace)
    return replace(drilled, run=replace(drilled.run, felt=felt, latency=latencies))


def _clients(found: Iterable[Record], trace: Trace) -> tuple[tuple[Felt, ...], Mapping[str, Latency]]:
    """The client-visible outages and latencies of the drill."""
    during = [one for one in found if one.intended < trace.end]
    return tuple(verdict.felt(during, trace.marks, trace.end)), latency.latencies(during, trace.marks[0].at)


@dataclass(frozen=True)
class Drill:
    """How faults are drilled on a cluster."""

    stack: str
    cluster: Cluster
    injector: Injector
    kubeconfig: Path
    load: Declaration | None
    rng: random.Random
    tell: Callable[[str], None]
    """Progress, for people."""
    pace: int = 1
    """How many times less often clients ask."""

    def run(self, fault: Fault, folder: Path) -> Drilled:
        """Drill `fault` once; records go to `folder`.

        Raises:
            UnreadyError: the cluster had no full redundancy, or may not be written to; nothing was done to it.
            DrillError, InjectionError: a step could not be done; what was done before is undone.
        """
        self._require_whole()
        under = self.conditions(fault)
        registers.prepare(self.cluster.api)
        counted = self.cluster.counted()
        trace, records, load = Trace(), folder / "records.jsonl", folder / "load.jsonl"
        for old in (records, load):
            old.unlink(missing_ok=True)
        with ExitStack() as stack:
            deployed = application.NOWHERE
            if fault.clients == APPLICATION:
                deployed = stack.enter_context(application.deployed(self.cluster, self.tell))
            prober = stack.enter_context(self._probing(records, self._streams(fault, deployed)))
            if self.load:
                stack.enter_context(self._loading(load, self.load))
            stack.enter_context(heartbeat(LEADER_SECONDS, partial(self._watch, trace)))
            trace.start, ticks = time.monotonic(), Ticks.now()
            self._pass(BASELINE_SECONDS, "no fault yet")
            trace.taken = Ticks.now().taken_since(ticks)
            try:
                for step in fault.steps:
                    self._take(step, fault, trace)
                self._settle(trace, fault)
                trace.end = time.monotonic()
                # The last requests get the time to be answered.
                time.sleep(TIMEOUTS[Connection.NEW])
                # Both cores take a second or two for it, which clients would notice. A last heal step needs no second.
                if not isinstance(fault.steps[-1], faults.Heal):
                    self._heal(fault)
            except BaseException:
                self._heal(fault)
                raise
        usage = json.loads(prober.said)
        trace.probe_cpu, trace.probe_late = usage["cpu"], usage["late_seconds"]
        served = server_latency.served(counted, self.cluster.counted())
        run = self._result(trace, records, load, served)
        return Drilled(run, trace, records, under, time.time(), scenario(self.cluster.machines))

    def conditions(self, fault: Fault) -> Conditions:
        """The conditions under which a run of this fault would be made now.

        Raises:
            InjectionError: what the machines run cannot be found out.
        """
        streams = self._streams(fault, application.NOWHERE)
        return conditions(self.stack, self.injector.program(), fault, streams, self.load)

    def replace(self, machine: str) -> None:
        """Shut a machine down gracefully, and wait for its successor and for full redundancy.

        Raises:
            UnhealthyError: it does not come to that.
            InjectionError: it cannot be shut down, or not be asked for.
        """
        before, seconds = self.injector.incarnation(machine), self.injector.recovery_seconds
        self.injector.power_off(machine)
        # A machine that is only about to stop still looks healthy.
        if not comes_true(lambda: self.injector.incarnation(machine) not in {before, ""}, seconds, POLL_SECONDS):
            raise UnhealthyError(f"{machine} was shut down and is not replaced")
        if missing := self.wait_whole():
            raise UnhealthyError(f"no full redundancy after {machine} was shut down: " + "; ".join(missing))

    def wait_whole(self, *, with_application: bool = False) -> list[str]:
        """The parts still missing at the deadline; empty as soon as full redundancy is restored."""
        return remaining(
            lambda: self.cluster.missing() or (application.missing(self.cluster) if with_application else []),
            self.injector.recovery_seconds,
            POLL_SECONDS,
        )

    def _require_whole(self) -> None:
        missing = self.cluster.missing()
        if missing:
            self.tell("waiting for full redundancy: " + "; ".join(missing))
            missing = self.wait_whole()
        if missing:
            raise UnreadyError("no full redundancy before the drill: " + "; ".join(missing))

    def _pass(self, seconds: float, why: str) -> None:
        self.tell(f"{why}, {seconds:g} s")
        time.sleep(seconds)

    def _take(self, step: AnyStep, fault: Fault, trace: Trace) -> None:
        match step:
            case faults.Wait():
                self._pass(step.seconds, "waiting")
            case faults.Heal():
                self._mark(trace, MarkKind.HEAL, "heal", partial(self._heal, fault))
            case faults.Roll():
                for name in faults.aim(step.target, self.cluster.view(), self.rng):
                    trace.targets.append(name)
                    self._mark(trace, MarkKind.FAULT, f"power off {name}", partial(self.replace, name))
            case _:
                targets = faults.aim(step.target, self.cluster.view(), self.rng)
                trace.targets.append(" and ".join(targets))
                harm = partial(strike, step, targets, self.injector, self.cluster.api)
                self._mark(trace, MarkKind.FAULT, words(step, targets), harm)

    def _heal(self, fault: Fault) -> None:
        self.injector.heal()
        if any(isinstance(step, faults.Drain) for step in fault.steps):
            uncordon(self.cluster.api)
        if any(isinstance(step, faults.Define) for step in fault.steps):
            forget(self.cluster.api)

    def _mark(self, trace: Trace, kind: MarkKind, label: str, act: Callable[[], None]) -> None:
        self.tell(label)
        at = time.monotonic()
        act()
        trace.marks.append(Mark(at, time.monotonic(), kind, label))

    def _settle(self, trace: Trace, fault: Fault) -> None:
        self.tell("waiting for full redundancy")
        time.sleep(NOTICE_SECONDS)
        if not self.injector.inside and isinstance(fault.steps[-1], faults.Kill | faults.PowerOff):
            comes_true(self.cluster.missing, STOPPING_SECONDS, POLL_SECONDS)
        if not self.wait_whole(with_application=fault.clients == APPLICATION):
            trace.redundancy_seconds = time.monotonic() - trace.marks[-1].at
        self._pass(TAIL_SECONDS, "full redundancy restored")

    def _result(self, trace: Trace, records: Path, load: Path, served: tuple[Served, ...]) -> Run:
        self.tell("reading back what was acknowledged")
        with records.open("a", encoding="utf-8") as output:
            output.writelines(final.line() for final in registers.final_reads(self.cluster))
        found = list(record.read(records))
        felt, latencies = _clients(found, trace)
        histories = linearizability.histories(found)
        broken = (name for name, history in histories.items() if not linearizability.linearizable(history))
        durability = read_back(found, self.cluster, self.injector)
        try:
            registers.clear(self.cluster.api)
        except ApiError as error:
            self.tell(f"ConfigMaps stay in namespace {probe.NAMESPACE} until the next drill: {error}")
        missing = self._still_whole(trace)
        first = trace.marks[0].at
        share = generator.achieved(load.read_text(encoding="utf-8").splitlines(), first) if self.load else None
        return Run(
            targets=tuple(trace.targets),
            marks=tuple(trace.marks),
            baseline_seconds=first - trace.start,
            felt=felt,
            latency=latencies,
            durability=durability,
            broken_registers=tuple(sorted(broken)),
            redundancy_seconds=trace.redundancy_seconds,
            missing=tuple(missing),
            load_share=share,
            probe_late=trace.probe_late,
            taken=trace.taken,
            load_qps=self.load.qps if self.load else 0,
            served=served,
        )

    def _still_whole(self, trace: Trace) -> list[str]:
        """The parts missing at the end; one that left again after its return gets a new deadline.

        A controller manager ends some seconds after the heal when it has lost its lease during the fault.
        """
        missing = self.cluster.missing()
        if missing and trace.redundancy_seconds is not None:
            self.tell("redundancy was lost: " + "; ".join(missing))
            missing = self.wait_whole()
            trace.redundancy_seconds = None if missing else time.monotonic() - trace.marks[-1].at
        return missing

    def _streams(self, fault: Fault, deployed: application.Application) -> tuple[probe.Stream, ...]:
        access, pace = self.cluster.access, self.injector.probe_pace * self.pace
        endpoint = (access.host, access.port)
        if fault.clients == APPLICATION:
            # The API's clients are there to see that nothing is lost.
            beside = probe.streams(endpoint, {}, pace * BESIDE_PACE)
            return (
                *(stream for stream in beside if stream.connection is not Connection.PATIENT),
                *probe.of_application(deployed.address, deployed.port, pace),
            )
        masters = {machine.name: (machine.address, API_PORT) for machine in self.cluster.of("master")}
        return probe.streams(endpoint, masters, pace)

    @contextmanager
    def _probing(self, records: Path, streams: tuple[probe.Stream, ...]) -> Iterator[Child]:
        plan = probe.Plan(str(self.kubeconfig), str(records), streams)
        with child("kube_ha.drills.probe", probe.encode(plan)) as running:
            _wait_for(records)
            yield running

    @contextmanager
    def _loading(self, output: Path, declaration: Declaration) -> Iterator[None]:
        self.cluster.api.ensure("/api/v1/namespaces", {"metadata": {"name": declaration.namespace}})
        plan = {
            "kubeconfig": str(self.kubeconfig),
            "output": str(output),
            "declaration": declaration.model_dump(mode="json"),
        }
        with child("kube_ha.drills.generator", json.dumps(plan) + "\n"):
            _wait_for(output)
            yield

    def _watch(self, trace: Trace) -> None:
        leader = self.cluster.leader()
        if not trace.leaders or trace.leaders[-1][1] != leader:
            trace.leaders.append((time.monotonic(), leader))
        for name in raised.firing(self.stack) - {name for _, name in trace.alerts}:
            trace.alerts.append((time.monotonic(), name))


def _wait_for(output: Path) -> None:
    """Until a process has started its work, which begins with its file: until then nothing is measured."""
    comes_true(output.exists, START_SECONDS, START_POLL_SECONDS)
