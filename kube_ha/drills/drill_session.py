"""Run a series of drills on one cluster. Any active faults are reverted before the first drill and after the last."""

import random
import signal
import sys
from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager, nullcontext
from dataclasses import dataclass
from pathlib import Path

from kube_ha.drills import fault as faults
from kube_ha.drills.alteration import Alteration
from kube_ha.drills.alterer import Alterer
from kube_ha.drills.clients import leftovers
from kube_ha.drills.clients.load import Declaration
from kube_ha.drills.clouds.injector import InjectionError
from kube_ha.drills.clouds.location import ClusterLocation
from kube_ha.drills.cluster import Cluster, UnhealthyError, UnreadyError
from kube_ha.drills.drill import Drill, DrillResult
from kube_ha.drills.errors import DrillError
from kube_ha.drills.fault import Fault, View
from kube_ha.drills.guard import guarded
from kube_ha.drills.results import store
from kube_ha.drills.results.judge import is_inconclusive
from kube_ha.node.kubernetes.api.errors import ApiError


@dataclass(frozen=True)
class DrillSession:
    cluster: Cluster
    alterer: Alterer
    drill: Drill
    log: Callable[[str], None]
    replaces_machines: bool = True
    """Whether the machines are disposable. The user's own servers are never restarted between drills."""

    def run(self, fault: Fault, folder: Path, *, alteration: Alteration | None = None) -> DrillResult:
        """Run one drill and save the result in `folder`.

        `alteration` is an optional, temporary change to the cluster's configuration. It is applied before the drill.

        Raises:
            DrillError, InjectionError, UnhealthyError, ApiError: The configuration change or the drill failed.
        """
        if alteration:
            self.alterer.apply(alteration)
        result = self.drill.run(fault, folder)
        store.save(result)
        return result

    def repeat(self, selected: Sequence[Fault], times: int, output: Path) -> list[str]:
        """Run each selected fault until it has `times` conclusive runs in the directory `output`.

        Return the names of the faults that still have too few runs.

        Earlier runs count if they used the same stack, configuration and load. The fault with the fewest runs goes
        first. An aborted run is logged and retried later.

        Raises:
            StoreError: `output` cannot be read or written.
            UnhealthyError, InjectionError: The control plane stays unhealthy, or the drill may not write ConfigMaps.
        """
        possible = {item.name: item for item in self.supported_faults(selected)}
        valid: Counter[str] = Counter()
        for fault_name, runs in store.load(output).items():
            if fault_name in possible:
                current_conditions = self.drill.conditions(possible[fault_name])
                valid[fault_name] = sum(
                    item.conditions == current_conditions and not is_inconclusive(item.run) for item in runs
                )
        wasted: Counter[str] = Counter()
        while name := next_fault(list(possible), valid, wasted, times):
            self.replace_backed_off_nodes()
            self.log(f"{name} {valid[name] + 1}/{times}: {possible[name].title}")
            counts = valid if self._try_run(possible[name], store.next_run_directory(output, name)) else wasted
            counts[name] += 1
        return [name for name in possible if valid[name] < times]

    def require_supported(self, selected: Sequence[Fault]) -> None:
        view = self.cluster.view()
        for fault in selected:
            if reason := self._unsupported_reason(fault, view):
                raise DrillError(f"cannot run {fault.name} on this cluster: the fault {reason}.")

    def _try_run(self, fault: Fault, folder: Path) -> bool:
        """Run a drill and return whether it finished with a conclusive result."""
        try:
            result = self.run(fault, folder)
        except UnreadyError:
            # Every other drill would fail for the same reason.
            raise
        except (DrillError, InjectionError, UnhealthyError, ApiError) as error:
            self.log(f"{fault.name}: aborted: {error}")
            # Heal again, in case the error came from healing.
            self.drill.injector.heal()
            return False
        return not is_inconclusive(result.run)

    def replace_backed_off_nodes(self) -> None:
        """Gracefully replace the control plane nodes whose containers restarted often in earlier drills.

        The kubelet's restart back-off grows with each restart and resets only after ten minutes. The back-off from many
        consecutive drills would distort the measurement of a single fault.

        Raises:
            UnhealthyError, InjectionError: A node could not be replaced, or the cluster did not recover in time.
        """
        for name in self.cluster.backed_off_nodes() if self.replaces_machines else ():
            self.log(
                f"replacing node {name} before the next drill. Its containers have restarted, so the kubelet"
                " would delay their next restart and distort the drill's results"
            )
            self.drill.replace(name)

    def supported_faults(self, selected: Sequence[Fault]) -> Iterator[Fault]:
        view = self.cluster.view()
        for fault in selected:
            if reason := self._unsupported_reason(fault, view):
                self.log(f"{fault.name}: skipped because it {reason}")
            else:
                yield fault

    def _unsupported_reason(self, fault: Fault, view: View) -> str | None:
        return faults.unsupported_reason(fault, view, self.drill.injector.unsupported_reason)


def next_fault(names: Sequence[str], valid: Mapping[str, int], wasted: Mapping[str, int], repeat: int) -> str | None:
    """Return the name of the fault to run next, or None if no fault needs more runs.

    Choose the fault with the fewest runs. If several faults tie, choose the first of them in `names`.

    Args:
        valid: Number of conclusive runs per fault, including earlier sessions.
        wasted: Number of inconclusive or aborted runs per fault in this session. A fault with `repeat` such runs is not
            tried again.
        repeat: Required number of conclusive runs per fault.
    """
    unfinished = [name for name in names if valid.get(name, 0) < repeat and wasted.get(name, 0) < repeat]
    return min(unfinished, key=lambda name: valid.get(name, 0) + wasted.get(name, 0), default=None)


@contextmanager
def drill_session(
    kubeconfig: Path, place: ClusterLocation, declaration: Declaration | None, log: Callable[[str], None], pace: int = 1
) -> Iterator[DrillSession]:
    """Yield a session for running drills.

    When the session ends, revert all faults and configuration changes. This also happens after Ctrl-C.

    Raises:
        DrillError, InjectionError, ApiError, UnhealthyError: The cluster cannot be used for drills.
    """
    for handled_signal in (signal.SIGTERM, signal.SIGINT):
        signal.signal(handled_signal, _exit_on_signal)
    injector = place.injector(kubeconfig)
    cluster = Cluster(kubeconfig, injector)
    alterer = Alterer(cluster, injector, log)
    # Leftovers from an earlier drill would distort the measurements.
    injector.heal()
    leftovers.clear(cluster.api)
    alterer.undo()
    drill = Drill(place.stack, cluster, injector, kubeconfig, declaration, random.Random(), log, pace)  # noqa: S311
    # The user's own servers end their faults by themselves.
    with nullcontext() if place.hosts else guarded(place, kubeconfig):
        try:
            yield DrillSession(cluster, alterer, drill, log, replaces_machines=not place.hosts)
        finally:
            alterer.undo()


def _exit_on_signal(number: int, _: object) -> None:
    """Exit on the first signal and ignore further signals, so that cleanup is not interrupted."""
    for handled_signal in (signal.SIGTERM, signal.SIGINT):
        signal.signal(handled_signal, signal.SIG_IGN)
    if number == signal.SIGINT:
        raise KeyboardInterrupt
    sys.exit(128 + number)
