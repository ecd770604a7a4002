"""The frame of every command that drills: the cluster has no leftover faults before it, or after."""

import random
import signal
import sys
from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from kube_ha.drills import fault as faults
from kube_ha.drills import leftovers, store
from kube_ha.drills.alteration import Alteration
from kube_ha.drills.altered import Alterer
from kube_ha.drills.api import ApiError
from kube_ha.drills.cluster import Cluster, UnhealthyError, UnreadyError
from kube_ha.drills.drill import Drill, Drilled
from kube_ha.drills.errors import DrillError
from kube_ha.drills.fault import Fault, Inject, View
from kube_ha.drills.guard import guarded
from kube_ha.drills.injector import InjectionError
from kube_ha.drills.judge import is_void
from kube_ha.drills.load import Declaration
from kube_ha.drills.place import Place


@dataclass(frozen=True)
class Campaign:
    """A cluster that may be drilled."""

    cluster: Cluster
    alterer: Alterer
    drill: Drill
    tell: Callable[[str], None]

    def run(self, fault: Fault, folder: Path, *, alteration: Alteration | None = None) -> Drilled:
        """Drill a fault once, on a cluster with the alteration; what came of it is in `folder`.

        Raises:
            DrillError, InjectionError, UnhealthyError, ApiError: see `Drill.run` and `Alterer`.
        """
        if alteration:
            self.alterer.apply(alteration)
        drilled = self.drill.run(fault, folder)
        store.save(drilled)
        return drilled

    def repeat(self, wanted: Sequence[Fault], times: int, output: Path) -> list[str]:
        """Drill until each fault has so many runs in `output` under these conditions, the fewest first.

        Runs of earlier campaigns count. One that breaks off is said and done again later. The faults that were given
        up with fewer runs are returned by name.

        Raises:
            StoreError: `output` cannot be read or written.
            UnhealthyError, InjectionError: the cluster does not reach full redundancy, or may not be written to.
        """
        possible = {one.name: one for one in self.possible(wanted)}
        sound: Counter[str] = Counter()
        for drilled, runs in store.load(output).items():
            if drilled in possible:
                now = self.drill.conditions(possible[drilled])
                sound[drilled] = sum(one.conditions == now and not is_void(one.run) for one in runs)
        wasted: Counter[str] = Counter()
        while name := due(list(possible), sound, wasted, times):
            self.refresh()
            self.tell(f"{name} {sound[name] + 1}/{times}: {possible[name].title}")
            counts = sound if self._sound(possible[name], store.folder(output, name)) else wasted
            counts[name] += 1
        return [name for name in possible if sound[name] < times]

    def insist(self, wanted: Sequence[Fault]) -> None:
        """Have this cluster be one that can have all of these faults.

        Raises:
            DrillError: it cannot have one of them.
        """
        view = self.cluster.view()
        for fault in wanted:
            if why := self._lacking(fault, view):
                raise DrillError(f"{fault.name}: cannot be drilled here, it {why}.")

    def _sound(self, fault: Fault, folder: Path) -> bool:
        """Whether a run came to its end and says something."""
        try:
            drilled = self.run(fault, folder)
        except UnreadyError:
            # The next fault would find the same.
            raise
        except (DrillError, InjectionError, UnhealthyError, ApiError) as error:
            self.tell(f"{fault.name}: broken off: {error}")
            # It may have been the undoing that failed.
            self.drill.injector.heal()
            return False
        return not is_void(drilled.run)

    def refresh(self) -> None:
        """Have a cluster without after-effects of earlier drills.

        kubelet waits longer before each restart of a container, and forgets after ten minutes. A cluster that is hit
        once has none of what many drills in a row make of that, so a machine that has is replaced gracefully.

        Raises:
            UnhealthyError, InjectionError: see `repeat`.
        """
        for name in self.cluster.worn():
            self.tell(f"replacing {name}, whose containers were restarted too often")
            self.drill.replace(name)

    def possible(self, wanted: Sequence[Fault]) -> Iterator[Fault]:
        """Those faults that this cluster can have; of the others it is said why not."""
        view = self.cluster.view()
        for fault in wanted:
            if why := self._lacking(fault, view):
                self.tell(f"{fault.name}: left out, it {why}")
            else:
                yield fault

    def _lacking(self, fault: Fault, view: View) -> str | None:
        """Why this cluster, or the way in which it is harmed, cannot have a fault; None when it can."""
        unable = (self.drill.injector.unable(step) for step in fault.steps if isinstance(step, Inject))
        return faults.lacking(fault, view) or next((why for why in unable if why), None)


def due(wanted: Sequence[str], sound: Mapping[str, int], wasted: Mapping[str, int], repeat: int) -> str | None:
    """Which fault is drilled next: the one with the fewest runs that still lacks some; None when all have theirs.

    Args:
        wanted: faults by name; of those with as many runs, the first is due.
        sound: how many runs a fault has that count, from earlier campaigns too.
        wasted: how many runs of this campaign did not count, void or broken off. A fault that had as many of these as
            it should have of the others is given up: what it needs is not there today.
        repeat: how many runs each fault should have.
    """
    lacking = [name for name in wanted if sound.get(name, 0) < repeat and wasted.get(name, 0) < repeat]
    return min(lacking, key=lambda name: sound.get(name, 0) + wasted.get(name, 0), default=None)


@contextmanager
def campaign(
    kubeconfig: Path, place: Place, declaration: Declaration | None, tell: Callable[[str], None], pace: int = 1
) -> Iterator[Campaign]:
    """A campaign on a cluster; at its end, also on Ctrl-C, everything is undone.

    Raises:
        DrillError, InjectionError, ApiError, UnhealthyError: there is nothing that can be drilled.
    """
    for one in (signal.SIGTERM, signal.SIGINT):
        signal.signal(one, _ended)
    injector = place.injector(kubeconfig)
    cluster = Cluster(kubeconfig, injector)
    alterer = Alterer(cluster, injector, tell)
    # Leftovers of an earlier drill would be measured as ours.
    injector.heal()
    leftovers.clear(cluster.api)
    alterer.undo()
    drill = Drill(place.stack, cluster, injector, kubeconfig, declaration, random.Random(), tell, pace)  # noqa: S311
    with guarded(place, kubeconfig):
        try:
            yield Campaign(cluster, alterer, drill, tell)
        finally:
            alterer.undo()


def _ended(number: int, _: object) -> None:
    """Once is enough: whoever is impatient must not interrupt the undoing as well."""
    for one in (signal.SIGTERM, signal.SIGINT):
        signal.signal(one, signal.SIG_IGN)
    if number == signal.SIGINT:
        raise KeyboardInterrupt
    sys.exit(128 + number)
