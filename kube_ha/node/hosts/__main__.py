"""The programs of a release. A host's units and the workstation start them as `/opt/kube-ha/<link>/run <program>`."""

import os
import sys
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Final

from kube_ha.node.hosts import control, faults, layout, network, switch, units
from kube_ha.node.hosts.release import Release
from kube_ha.node.hosts.store.service import Service
from kube_ha.node.kubernetes import static_pods


def retire(_: Release) -> None:
    units.stop_all()
    # The cluster runs these pods elsewhere now.
    static_pods.stop_pods()


PROGRAMS: Final[Mapping[str, Callable[[Release], object]]] = {
    "control": control.serve,
    "end-faults": lambda _: faults.end(),
    "network": network.configure,
    "watch-network": network.watch,
    "retire": retire,
    "store": lambda release: Service(release).run(),
    "switch": switch.switch,
}

if __name__ == "__main__":
    if len(sys.argv) != 3 or sys.argv[2] not in PROGRAMS:
        sys.exit(f"usage: run {{{','.join(PROGRAMS)}}}")
    os.environ.pop("PYTHONPATH", None)
    os.environ["KUBECACHEDIR"] = str(layout.KUBECTL_CACHE)
    PROGRAMS[sys.argv[2]](Release.read(Path(sys.argv[1])))
