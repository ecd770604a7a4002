"""A watchdog process that reverts all faults if the drill process is killed.

A drill normally reverts its own faults, also on Ctrl-C.
"""

import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Final

from kube_ha.drills.alterer import Alterer
from kube_ha.drills.clients import leftovers
from kube_ha.drills.clients.api import Api
from kube_ha.drills.clients.kubeconfig import load
from kube_ha.drills.clouds.injector import InjectionError
from kube_ha.drills.clouds.location import ClusterLocation
from kube_ha.drills.cluster import Cluster, UnhealthyError
from kube_ha.node.kubernetes.api.errors import ApiError

DONE: Final = "done"
API_TIMEOUT: Final = 60.0
"""Timeout in seconds for the Kubernetes API requests that clean up after a killed drill.

The timeout is long, because the API may be slow to respond just after a fault is reverted.
"""


@contextmanager
def guarded(place: ClusterLocation, kubeconfig: Path) -> Iterator[None]:
    inventory_args = [str(place.inventory)] if place.inventory else []
    process = subprocess.Popen(
        [sys.executable, "-m", "kube_ha.drills.guard", str(kubeconfig), place.stack, *inventory_args],
        stdin=subprocess.PIPE,
        text=True,
        start_new_session=True,
    )
    try:
        yield
    except InjectionError:
        # Healing may have failed, so let the guard try once more.
        process.communicate()
        raise
    finally:
        if process.returncode is None:
            process.communicate(DONE)


def main() -> None:
    """Revert any remaining faults after the drill process ends abnormally.

    This watchdog waits until its standard input closes. If the drill wrote `done` there, it ended normally and nothing
    is reverted.
    """
    if sys.stdin.read() != DONE:
        kubeconfig, stack, *inventory_args = sys.argv[1:]
        undo(ClusterLocation(stack, Path(inventory_args[0]) if inventory_args else None), Path(kubeconfig))


def undo(place: ClusterLocation, kubeconfig: Path) -> None:
    """Revert all faults and configuration changes that a drill made. Exit with an error message if some may remain."""
    injector = place.injector(kubeconfig)
    try:
        injector.heal()
        leftovers.clear(Api(load(kubeconfig), timeout=API_TIMEOUT))
    except (InjectionError, ApiError) as error:
        sys.exit(
            f"cannot revert the faults that a drill injected into stack {place.stack}, so they may still be"
            f" active. The next drill will try to revert them again. Cause: {error}"
        )
    try:
        Alterer(Cluster(kubeconfig, injector), injector, print).undo()
    except (InjectionError, UnhealthyError) as error:
        sys.exit(f"cannot revert the drill's configuration changes, so some machines may still have them: {error}")


if __name__ == "__main__":
    main()
