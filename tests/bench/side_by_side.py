"""Measure the commands and the idle cost of this checkout and of another commit, in alternating pairs."""

import fcntl
import os
import shutil
import signal
import traceback
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from datetime import UTC, datetime
from functools import partial
from pathlib import Path
from typing import Final

from kube_ha.drills import fault
from kube_ha.local.linux.commands import CommandError
from kube_ha.node.kubernetes.api.errors import ApiError
from kube_ha.operations.base.refused import RefusedError
from kube_ha.toolchain import environment
from kube_ha.toolchain.progress import print_error, print_info, print_table, step
from tests.bench import checkout, idle, samples, server_rows
from tests.bench.checkout import Checkout
from tests.bench.local_rows import WITHOUT_CLUSTER, LocalRows
from tests.bench.samples import Sample, Side, Values

WORK: Final = Path("/var/lib/kube-ha/bench")
"""Directory of the checkouts. Its path is fixed, so that a run can remove what a killed run has left."""
COLUMNS: Final = ("row", "", "this checkout", "other", "ratio", "pairs", "goal", "")


@dataclass
class Sampler:
    """Takes the samples of one revision."""

    side: Side
    revision: str
    output: Path
    pace: int
    failures: list[str] = field(default_factory=list)
    prepared: set[str] = field(default_factory=set)

    def __post_init__(self) -> None:
        self.checkout = Checkout(WORK / self.side, self.output / "logs")
        self.local = LocalRows(self.checkout, self.pace)

    def prepare(self, what: str, action: Callable[[], None]) -> None:
        if what not in self.prepared:
            with step(f"{self.revision}: preparing {what}"):
                action()
            self.prepared.add(what)

    def prepare_for(self, rows: Sequence[str]) -> None:
        if rows:
            commit = self.revision if self.side is Side.OTHER else None
            self.prepare("the checkout", partial(self.checkout.create, commit))
        if set(rows) - {"help", "servers"}:
            self.prepare("the machine image", self.local.prepare)
        if "servers" in rows:
            self.prepare("the servers' files", partial(server_rows.prepare, self.checkout))

    def sample_local(self, rows: Sequence[str]) -> None:
        if not rows:
            return
        self.local.reset()
        try:
            has_cluster = not set(rows) <= set(WITHOUT_CLUSTER)
            if has_cluster and not self.sample("first-up", self.local.first_up, keep="first-up" in rows):
                return
            for row, measure in self.local.measurements(rows).items():
                self.sample(row, measure)
        finally:
            purge(self.checkout)

    def sample_servers(self, rows: Sequence[str]) -> None:
        if rows:
            self.sample("servers", partial(server_rows.measure, self.checkout))

    def sample(self, row: str, measure: Callable[[], Values], *, keep: bool = True) -> bool:
        """Measure, store and print a row. Return False after a failure, which does not end the other rows."""
        print_info(f"{datetime.now(UTC):%T} {self.revision}: {row} …")
        try:
            values = measure()
        except Exception as error:  # The cluster took minutes to create, and can still provide the other rows.
            is_expected = isinstance(error, RefusedError | ApiError | CommandError)
            print_error(f"{self.revision}: {row}: {error if is_expected else traceback.format_exc()}")
            self.failures.append(f"{row} of {self.revision}")
            return False
        if keep:
            at = datetime.now(UTC).isoformat(timespec="seconds")
            samples.append(self.output, Sample(side=self.side, revision=self.revision, row=row, at=at, values=values))
        print(f"{self.revision}: {row}: {samples.format_values(values)}", flush=True)
        return True


def run(
    *, against: str | None, names: Sequence[str], faults: Sequence[str], runs: int, pace: int, output: Path | None
) -> int:
    """Take the samples that `output` lacks, and print the table. Return 1 if a measurement failed."""
    rows = samples.select_rows(names, faults)
    fault.select_faults(faults, fault.load())
    revisions = {Side.THIS: checkout.working_revision(), **({Side.OTHER: checkout.resolve(against)} if against else {})}
    if os.geteuid():
        raise RefusedError("the measurements boot machines, which needs root. Run the command with sudo")
    output = (output or environment.state() / "bench" / "-".join(revisions.values())).resolve()
    (output / "logs").mkdir(parents=True, exist_ok=True)
    print_info(f"samples and logs are in {output}")
    samplers = {side: Sampler(side, revision, output, pace) for side, revision in revisions.items()}
    try:
        with workspace(output / "logs"):
            for pair in range(1, runs + 1):
                take_pair([samplers[side] for side in samples.order(list(samplers), pair)], rows, pair, output)
    finally:
        print_results(samples.load(output))
    if failures := [failure for sampler in samplers.values() for failure in sampler.failures]:
        print_error(f"no sample for: {', '.join(failures)}. Run the command again to take only the missing samples")
    return int(bool(failures))


def take_pair(samplers: Sequence[Sampler], rows: Sequence[str], pair: int, output: Path) -> None:
    missing = [(each, samples.missing_rows(samples.load(output), each.side, rows, pair)) for each in samplers]
    if any(row not in WITHOUT_CLUSTER for _, needed in missing for row in needed):
        require_no_machines()
    for sampler, needed in missing:
        sampler.prepare_for(needed)
    for sampler, needed in missing:
        sampler.sample_local([row for row in needed if row != "servers"])
    for sampler, needed in missing:
        sampler.sample_servers([row for row in needed if row == "servers"])


def require_no_machines() -> None:
    if running := [name for name, group in idle.machine_groups().items() if idle.group_pids(group)]:
        raise RefusedError(
            f"these machines run on this host and would distort the measurements: {', '.join(running)}. Stop them with"
            " `kube-ha down`, or use another host"
        )


def print_results(stored: Sequence[Sample]) -> None:
    if stored:
        print_table(COLUMNS, samples.table(stored))
    for side in Side:
        if revisions := dict.fromkeys(sample.revision for sample in stored if sample.side is side):
            print(f"{side}: {', '.join(revisions)}")
    if any(sample.row == "kubeadm" for sample in stored):
        print("In the row kubeadm, the other side is a plain kubeadm cluster on this checkout's machines.")


@contextmanager
def workspace(logs: Path) -> Iterator[None]:
    """Lock the directory of the checkouts, and empty it before and after the block."""
    WORK.parent.mkdir(parents=True, exist_ok=True)
    with WORK.with_suffix(".lock").open("w") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            raise RefusedError(f"another `kube-ha bench` is using {WORK}. Wait until it has finished") from None
        handle_signals(interrupt_once)
        clean_up(logs)
        try:
            yield
        finally:
            handle_signals(lambda *_: None)
            clean_up(logs)


def handle_signals(handler: Callable[..., None]) -> None:
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, handler)


def interrupt_once(*_: object) -> None:
    handle_signals(lambda *_: None)
    raise KeyboardInterrupt


def clean_up(logs: Path) -> None:
    for side in Side:
        leftover = Checkout(WORK / side, logs)
        server_rows.remove_leftovers(leftover)
        purge(leftover)
    with suppress(FileNotFoundError):
        shutil.rmtree(WORK)


def purge(leftover: Checkout) -> None:
    if leftover.cloud.exists():
        leftover.run("purge", "purge")
