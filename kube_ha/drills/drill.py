"""Run one drill: inject a fault while test requests are sent, and measure the outage.

The drill also reverts the fault, waits until the whole control plane is healthy again, and verifies the written data.
"""

import json
import random
import time
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, field, replace
from functools import partial
from pathlib import Path
from typing import Final

from kube_ha.drills import fault as faults
from kube_ha.drills.clients import application, generator, probe, record, registers
from kube_ha.drills.clients.child import Child, run_child
from kube_ha.drills.clients.crds import delete_crds
from kube_ha.drills.clients.drain import uncordon
from kube_ha.drills.clients.load import Declaration
from kube_ha.drills.clients.probe import TIMEOUTS
from kube_ha.drills.clients.readback import read_back
from kube_ha.drills.clients.record import APPLICATION, Connection, Record
from kube_ha.drills.clouds.injector import Injector
from kube_ha.drills.cluster import API_PORT, Cluster, UnhealthyError, UnreadyError, scenario
from kube_ha.drills.fault import AnyStep, Fault
from kube_ha.drills.injection import inject_step, step_label
from kube_ha.drills.results import fired_alerts, latency, linearizability, outage, server_latency
from kube_ha.drills.results.conditions import Conditions, conditions
from kube_ha.drills.results.judge import Run
from kube_ha.drills.results.latency import Latency
from kube_ha.drills.results.outage import Mark, MarkKind, StreamResult
from kube_ha.drills.results.server_latency import Served
from kube_ha.drills.targets import resolve_target
from kube_ha.drills.tenants.scene import Scene
from kube_ha.local.linux.processors import Ticks
from kube_ha.node.base.waiting import wait_until, wait_until_empty
from kube_ha.node.kubernetes.api.errors import ApiError
from kube_ha.toolchain.progress import heartbeat

BASELINE_SECONDS: Final = 3.2
TAIL_SECONDS: Final = 2.0
"""Time for which test requests continue after the whole control plane is healthy again."""
START_SECONDS: Final = 30.0
"""Time to wait for a child process, such as the load generator, to create its output file.

After this time, the drill continues anyway. The drill reports the child's errors later, when it stops the child.
"""
START_POLL_SECONDS: Final = 0.02
POLL_SECONDS: Final = 0.5
NOTICE_SECONDS: Final = 1.0
"""Delay between the drill's last step and its first check of the cluster's health.

Just after a fault, the affected machine may still look healthy.
"""
LEADER_SECONDS: Final = 1.0
STOPPING_SECONDS: Final = 120.0
"""Time to wait for the cluster to become unhealthy after a cloud machine is killed or shut down.

The cloud's API call returns before the machine has stopped.
"""
BACKGROUND_API_PACE: Final = 4.0
"""Multiplier for the interval between a drill's Kubernetes API requests when the fault affects workers.

Such a drill measures a test application instead of the API. Its API requests only check for lost writes.
"""


@dataclass
class Trace:
    """The timeline of one drill: injected faults, etcd leaders and alerts. Times are seconds on the monotonic clock."""

    start: float = 0.0
    end: float = 0.0
    marks: list[Mark] = field(default_factory=list)
    targets: list[str] = field(default_factory=list)
    leaders: list[tuple[float, str | None]] = field(default_factory=list)
    """Each etcd leader and the time when it was first seen. The leader is polled about once per second."""
    alerts: list[fired_alerts.FiredAlert] = field(default_factory=list)
    redundancy_seconds: float | None = None
    probe_cpu: float = 0.0
    """CPU usage of the process that sends the test requests, as a fraction of one core."""
    probe_late: float = 0.0
    """Longest time in seconds by which a test request was sent later than scheduled."""
    taken: float = 0.0
    """CPU utilization of the host before the fault, from 0 to 1."""

    @property
    def recovery_seconds(self) -> float | None:
        """Time to full redundancy from the end of the last step, instead of from its start."""
        return self.redundancy_seconds and self.redundancy_seconds - (self.marks[-1].done - self.marks[-1].at)


@dataclass(frozen=True)
class DrillResult:
    run: Run
    trace: Trace
    records: Path
    conditions: Conditions
    at: float
    """Finish time as a Unix timestamp."""
    scenario: str = "production"
    """The cluster's `scenario` setting (development, production or critical), which determines the SLOs that apply."""


def recompute(result: DrillResult) -> DrillResult:
    """Return the result with its outages and latencies computed again from the drill's saved request log.

    Raises:
        OSError: The request log cannot be read.
    """
    stream_results, latencies = _client_results(record.read(result.records), result.trace)
    return replace(result, run=replace(result.run, felt=stream_results, latency=latencies))


def _client_results(
    all_records: Iterable[Record], trace: Trace
) -> tuple[tuple[StreamResult, ...], Mapping[str, Latency]]:
    during = [request for request in all_records if request.intended < trace.end]
    return tuple(outage.stream_results(during, trace.marks, trace.end)), latency.latencies(during, trace.marks[0].at)


@dataclass(frozen=True)
class Drill:
    stack: str
    cluster: Cluster
    injector: Injector
    kubeconfig: Path
    load: Declaration | None
    rng: random.Random
    log: Callable[[str], None]
    pace: int = 1
    """Multiplier for the interval between test requests. A value of 2 halves the request rate."""

    def run(self, fault: Fault, folder: Path) -> DrillResult:
        """Run one drill with `fault`, and write the log of its test requests to `folder`.

        Raises:
            UnreadyError: The control plane is unhealthy, or the drill may not write ConfigMaps. No fault was injected.
            DrillError, InjectionError: A step of the fault failed. Earlier steps are reverted.
        """
        if not fault.changes_flags:
            return self._measure(fault, folder)
        # Undoing a flag restarts API servers, so it must follow all measurements and checks.
        try:
            result = self._measure(fault, folder)
            self.log("restoring the stack's configuration")
            self._heal(fault)
        except BaseException:
            self._heal(fault)
            raise
        return result

    def _measure(self, fault: Fault, folder: Path) -> DrillResult:
        self._require_redundancy()
        run_conditions = self.conditions(fault)
        registers.prepare(self.cluster.api)
        counters_before = self.cluster.request_counters()
        trace, records, load = Trace(), folder / "records.jsonl", folder / "load.jsonl"
        for old in (records, load):
            old.unlink(missing_ok=True)
        scene = Scene(self.cluster, self.kubeconfig, fault.overload, self.log) if fault.overload else None
        with ExitStack() as stack:
            if scene:
                stack.enter_context(scene.prepared())
            deployed = application.NOT_DEPLOYED
            if fault.clients == APPLICATION:
                deployed = stack.enter_context(application.deployed(self.cluster, self.log))
            prober = stack.enter_context(self._probing(records, self._streams(fault, deployed)))
            if self.load:
                stack.enter_context(self._loading(load, self.load))
            stack.enter_context(heartbeat(LEADER_SECONDS, partial(self._watch, trace)))
            trace.start, ticks = time.monotonic(), Ticks.now()
            self._sleep(BASELINE_SECONDS, "measuring the baseline")
            trace.taken = Ticks.now().usage_since(ticks)
            try:
                for step in fault.steps:
                    self._run_step(step, fault, trace, scene)
                self._wait_for_recovery(trace, fault)
                trace.end = time.monotonic()
                tenant = scene.finish(trace.recovery_seconds) if scene else None
                # Give the last requests time to finish.
                time.sleep(TIMEOUTS[Connection.NEW])
                # Heal after the measurement, because the CPU load of healing would affect clients.
                if not isinstance(fault.steps[-1], faults.Heal) and not fault.changes_flags:
                    self._heal(fault)
            except BaseException:
                self._heal(fault)
                raise
        usage = json.loads(prober.stdout)
        trace.probe_cpu, trace.probe_late = usage["cpu"], usage["late_seconds"]
        served = server_latency.served_between(counters_before, self.cluster.request_counters())
        run = replace(self._result(trace, records, load, served), tenant=tenant)
        for step in fault.steps:
            if isinstance(step, faults.Configure):
                run = replace(run, rollout_problems=tuple(self.injector.rollout_problems(broken=step.broken)))
        return DrillResult(run, trace, records, run_conditions, time.time(), scenario(self.cluster.machines))

    def conditions(self, fault: Fault) -> Conditions:
        streams = self._streams(fault, application.NOT_DEPLOYED)
        return conditions(self.stack, self.injector.program(), fault, streams, self.load)

    def replace(self, machine: str) -> None:
        """Shut down a machine gracefully, then wait until it is replaced and the whole control plane is healthy.

        Raises:
            UnhealthyError: The machine was not replaced, or the control plane did not become healthy, in time.
            InjectionError: The machine cannot be shut down or queried.
        """
        before, seconds = self.injector.incarnation(machine), self.injector.recovery_seconds
        self.injector.power_off(machine)
        # Wait for the replacement first, because a machine that is about to stop still looks healthy.
        if not wait_until(lambda: self.injector.incarnation(machine) not in {before, ""}, seconds, POLL_SECONDS):
            raise UnhealthyError(
                f"{machine} was shut down but was not replaced within {seconds:g} s. Check the cluster with"
                " `kube-ha status`"
            )
        if problems := self.wait_for_redundancy():
            raise UnhealthyError(
                f"the control plane did not fully recover after {machine} was shut down: " + "; ".join(problems)
            )

    def wait_for_redundancy(self, *, with_application: bool = False) -> list[str]:
        """Wait until the whole control plane is healthy, and return an empty list.

        If the wait times out, return the remaining health problems instead.
        """
        return wait_until_empty(
            lambda: (
                self.cluster.redundancy_problems()
                or (application.health_problems(self.cluster) if with_application else [])
            ),
            self.injector.recovery_seconds,
            POLL_SECONDS,
        )

    def _require_redundancy(self) -> None:
        problems = self.cluster.redundancy_problems()
        if problems:
            self.log("waiting for full redundancy: " + "; ".join(problems))
            problems = self.wait_for_redundancy()
        if problems:
            raise UnreadyError(
                "cannot start the drill, because the control plane is not fully healthy: " + "; ".join(problems)
            )

    def _sleep(self, seconds: float, activity: str) -> None:
        self.log(f"{activity}, {seconds:g} s")
        time.sleep(seconds)

    def _run_step(self, step: AnyStep, fault: Fault, trace: Trace, scene: Scene | None = None) -> None:
        match step:
            case faults.Wait():
                self._sleep(step.seconds, "waiting")
            case faults.Heal():
                self._mark(trace, MarkKind.HEAL, "heal", partial(self._heal, fault))
            case faults.Roll():
                for name in resolve_target(step.target, self.cluster.view(), self.rng):
                    trace.targets.append(name)
                    self._mark(trace, MarkKind.FAULT, f"power off {name}", partial(self.replace, name))
            case _:
                targets = resolve_target(step.target, self.cluster.view(), self.rng)
                trace.targets.append(" and ".join(targets))
                action = partial(inject_step, step, targets, self.injector, self.cluster.api)
                if scene and isinstance(step, faults.Overload):
                    action = partial(scene.run, targets[0])
                self._mark(trace, MarkKind.FAULT, step_label(step, targets), action)

    def _heal(self, fault: Fault) -> None:
        self.injector.heal()
        if any(isinstance(step, faults.Drain) for step in fault.steps):
            uncordon(self.cluster.api)
        if any(isinstance(step, faults.Define) for step in fault.steps):
            delete_crds(self.cluster.api)

    def _mark(self, trace: Trace, kind: MarkKind, label: str, action: Callable[[], None]) -> None:
        self.log(label)
        at = time.monotonic()
        action()
        trace.marks.append(Mark(at, time.monotonic(), kind, label))

    def _wait_for_recovery(self, trace: Trace, fault: Fault) -> None:
        self.log("waiting for full redundancy")
        time.sleep(NOTICE_SECONDS)
        if not self.injector.inside and isinstance(fault.steps[-1], faults.Kill | faults.PowerOff):
            wait_until(self.cluster.redundancy_problems, STOPPING_SECONDS, POLL_SECONDS)
        if not self.wait_for_redundancy(with_application=fault.clients == APPLICATION):
            trace.redundancy_seconds = time.monotonic() - trace.marks[-1].at
        self._sleep(TAIL_SECONDS, "full redundancy restored")

    def _result(self, trace: Trace, records: Path, load: Path, served: tuple[Served, ...]) -> Run:
        self.log("verifying acknowledged writes")
        with records.open("a", encoding="utf-8") as output:
            output.writelines(final.line() for final in registers.final_reads(self.cluster))
        all_records = list(record.read(records))
        stream_results, latencies = _client_results(all_records, trace)
        histories = linearizability.histories(all_records)
        broken = (name for name, history in histories.items() if not linearizability.is_linearizable(history))
        durability = read_back(all_records, self.cluster, self.injector)
        try:
            registers.clear(self.cluster.api)
        except ApiError as error:
            self.log(
                f"cannot delete the ConfigMaps in namespace {probe.NAMESPACE}. The next drill will delete them: {error}"
            )
        problems = self._final_problems(trace)
        first_mark = trace.marks[0].at
        load_share = (
            generator.acknowledged_share(load.read_text(encoding="utf-8").splitlines(), first_mark)
            if self.load
            else None
        )
        return Run(
            targets=tuple(trace.targets),
            marks=tuple(trace.marks),
            baseline_seconds=first_mark - trace.start,
            felt=stream_results,
            latency=latencies,
            durability=durability,
            broken_registers=tuple(sorted(broken)),
            redundancy_seconds=trace.redundancy_seconds,
            missing=tuple(problems),
            load_share=load_share,
            probe_late=trace.probe_late,
            taken=trace.taken,
            load_qps=self.load.qps if self.load else 0,
            served=served,
        )

    def _final_problems(self, trace: Trace) -> list[str]:
        """Return the control plane's health problems at the end of the drill.

        A recovered cluster can become unhealthy again. In that case, wait for a second recovery first. For example, a
        controller manager can lose its lease during the fault and exit a few seconds afterwards.
        """
        problems = self.cluster.redundancy_problems()
        if problems and trace.redundancy_seconds is not None:
            self.log("redundancy was lost: " + "; ".join(problems))
            problems = self.wait_for_redundancy()
            trace.redundancy_seconds = None if problems else time.monotonic() - trace.marks[-1].at
        return problems

    def _streams(self, fault: Fault, deployed: application.Application) -> tuple[probe.Stream, ...]:
        access, pace = self.cluster.access, self.injector.probe_pace * self.pace
        endpoint = (access.host, access.port)
        if fault.overload:
            return probe.streams(endpoint, {}, pace * BACKGROUND_API_PACE)
        if fault.clients == APPLICATION:
            # Keep slower API streams to verify that no writes are lost.
            api_streams = probe.streams(endpoint, {}, pace * BACKGROUND_API_PACE)
            return (
                *(stream for stream in api_streams if stream.connection is not Connection.PATIENT),
                *probe.application_streams(deployed.address, deployed.port, pace),
            )
        masters = {machine.name: (machine.address, API_PORT) for machine in self.cluster.with_role("master")}
        return probe.streams(endpoint, masters, pace)

    @contextmanager
    def _probing(self, records: Path, streams: tuple[probe.Stream, ...]) -> Iterator[Child]:
        plan = probe.Plan(str(self.kubeconfig), str(records), streams)
        with run_child("kube_ha.drills.clients.probe", probe.encode(plan)) as running:
            _wait_for_file(records)
            yield running

    @contextmanager
    def _loading(self, output: Path, declaration: Declaration) -> Iterator[None]:
        self.cluster.api.ensure("/api/v1/namespaces", {"metadata": {"name": declaration.namespace}})
        plan = {
            "kubeconfig": str(self.kubeconfig),
            "output": str(output),
            "declaration": declaration.model_dump(mode="json"),
        }
        with run_child("kube_ha.drills.clients.generator", json.dumps(plan) + "\n"):
            _wait_for_file(output)
            yield

    def _watch(self, trace: Trace) -> None:
        leader = self.cluster.leader()
        if not trace.leaders or trace.leaders[-1][1] != leader:
            trace.leaders.append((time.monotonic(), leader))
        for name in fired_alerts.firing(self.stack) - {name for _, name in trace.alerts}:
            trace.alerts.append((time.monotonic(), name))


def _wait_for_file(output: Path) -> None:
    wait_until(output.exists, START_SECONDS, START_POLL_SECONDS)
