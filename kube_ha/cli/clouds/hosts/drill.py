"""Check that a drill may run on the user's own servers, and ask the user."""

import socket
import tempfile
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from pathlib import Path

from kube_ha.cli.access.kubeconfig import save as save_kubeconfig
from kube_ha.cli.base.confirmation import confirm
from kube_ha.cli.base.engine import Engine
from kube_ha.cli.clouds.hosts.state import open_fleet
from kube_ha.cli.status.assess import WORKER, assess
from kube_ha.cli.status.collect import Collector
from kube_ha.drills import fault as faults
from kube_ha.drills.clients import kubeconfig as kubeconfigs
from kube_ha.drills.clouds.hosts import HostsInjector, is_default
from kube_ha.drills.clouds.location import ClusterLocation
from kube_ha.drills.errors import DrillError
from kube_ha.hosts.fleet import Fleet
from kube_ha.node.base.parallel import parallel_map
from kube_ha.node.base.timeouts import AGENT_PORT, API_PORT
from kube_ha.node.etcd.etcd import METRICS_PORT
from kube_ha.operations.base.refused import RefusedError
from kube_ha.toolchain.progress import print_info, step


@contextmanager
def direct_kubeconfig(engine: Engine) -> Iterator[Path]:
    """Yield the stack's own kubeconfig. The file that `kube-ha up` has saved may point at a tunnel."""
    with tempfile.TemporaryDirectory() as folder:
        save_kubeconfig(engine, path := Path(folder, "kubeconfig"))
        yield path


def prepare(
    engine: Engine, kubeconfig: Path, names: Sequence[str], harm: str | None
) -> tuple[ClusterLocation, tuple[str, ...]]:
    """Return the cluster, and the names of the faults to run. Raises `RefusedError`."""
    try:
        selected, access = faults.select_faults(names, faults.load()), kubeconfigs.load(kubeconfig)
    except DrillError as error:
        raise RefusedError(str(error)) from None
    if harm not in (None, engine.cluster):
        raise RefusedError(f"--harm {harm}: the cluster's name is {engine.cluster}. Correct --harm or --stack")
    fleet = open_fleet(engine)
    injector = HostsInjector(fleet, access.port, require_healthy(engine))
    if not all(injector.incarnation(machine.name) for machine in injector.machines()):
        raise RefusedError(f"the hosts run an older release of kube-ha. Run `kube-ha up --stack {engine.stack}` first")
    require_access(fleet, (access.host, access.port))
    view = faults.View(injector.machines(), None, None)
    reasons = {fault.name: faults.unsupported_reason(fault, view, injector.unsupported_reason) for fault in selected}
    if refused := next((name for name in names if reasons[name]), None):
        raise RefusedError(f"cannot run {refused} on this cluster: the fault {reasons[refused]}")
    chosen = [fault for fault in selected if names or (is_default(fault) and not reasons[fault.name])]
    print_info("\n  ".join([f"faults for {engine.cluster}:", *(f"{fault.name}: {fault.title}" for fault in chosen)]))
    if harm is None:
        without_terminal = f"To confirm without a prompt, add `--harm {engine.cluster}`"
        confirm(engine.cluster, "inject these faults, which clients can notice", without_terminal)
    return ClusterLocation(engine.stack, hosts=injector), tuple(fault.name for fault in chosen)


def require_healthy(engine: Engine) -> list[str]:
    """Return the names of the workers that do not respond."""
    with step("checking the cluster"), ExitStack() as stack:
        observed = Collector(engine, stack).collect()
    report = assess(observed)
    problems = [*(issue.message for issue in report.problems), *observed.errors.values()]
    problems += [f"an update is in progress on {', '.join(report.updating)}"] if report.updating else []
    if problems:
        lines = ["no fault was injected, because the cluster is not healthy:", *problems]
        raise RefusedError("\n  ".join(lines) + f"\nRun `kube-ha status --stack {engine.stack}`")
    return [instance.machine for instance in observed.instances or () if instance.role == WORKER and instance.problem]


def require_access(fleet: Fleet, endpoint: tuple[str, int]) -> None:
    """Require direct connections. A tunnel would break with the faults, and distort the measurement."""

    def is_closed(address: tuple[str, int]) -> bool:
        try:
            socket.create_connection(address, timeout=3).close()
        except OSError:
            return True
        return False

    addresses = [
        endpoint,
        *((host.address, port) for host in fleet.control_plane for port in (API_PORT, AGENT_PORT)),
        *((host.address, METRICS_PORT) for host in fleet.members),
    ]
    results = zip(addresses, parallel_map(is_closed, addresses), strict=True)
    if closed := dict.fromkeys(f"{host}:{port}" for (host, port), fails in results if fails):
        raise RefusedError(
            f"no fault was injected, because the drill's clients cannot reach {', '.join(closed)}. Run the drill on a"
            " machine in the hosts' network that is not one of the hosts, and admit that machine to these ports"
        )
