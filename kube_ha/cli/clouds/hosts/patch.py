"""`kube-ha patch` on the user's own servers."""

from collections.abc import Sequence
from dataclasses import dataclass, field, replace

from kube_ha.cli.base.engine import Engine
from kube_ha.cli.checks import verify
from kube_ha.cli.clouds.hosts.state import open_fleet
from kube_ha.cli.status.assess import shorten
from kube_ha.hosts.nodes import run_kubectl
from kube_ha.hosts.patch import Patch, Request
from kube_ha.hosts.session import Session
from kube_ha.hosts.ssh import HostError
from kube_ha.hosts.waiting import Reporter
from kube_ha.node.base.cloud import CloudError
from kube_ha.operations.base.kubectl import CommandError, Kubectl
from kube_ha.operations.base.refused import RefusedError
from kube_ha.toolchain.progress import print_info, print_table, warn


@dataclass(frozen=True)
class HostKubectl(Kubectl):
    """The kubectl of a control plane host. A tunnel to the API would break when its host reboots."""

    session: Session = field(kw_only=True)

    def run(self, *arguments: str, typed: str | None = None) -> str:
        try:
            return run_kubectl(self.session, *arguments, stdin=typed, timeout=300)
        except HostError as error:
            raise CommandError(str(error)) from None


def patch(engine: Engine, request: Request, *, dry_run: bool) -> int:
    fleet, target = open_fleet(engine), verify.stack_target(engine)
    known = [host.name for host in fleet.hosts]
    if unknown := [name for name in request.names if name not in known]:
        raise RefusedError(f"--host {unknown[0]}: the stack has no such host. Choose from {shorten(known)}")

    def check(names: Sequence[str]) -> Sequence[str]:
        kubectl = HostKubectl("", session=fleet[min(fleet.control_plane, key=lambda host: host.name in names)])
        scope = replace(target, nodes=names, sample=len(names) + 1) if names else target
        scope = replace(scope, excluded=dict.fromkeys(run.absent, "the worker does not respond"))
        return list(verify.failure_lines(verify.test(kubectl, scope, waits=False).results))

    try:
        run = Patch(fleet, request, Reporter(progress=print_info, warn=warn), check)
    except CloudError as error:
        raise RefusedError(f"no host was changed: {error}") from None
    print_plan(run)
    if dry_run:
        return 0
    try:
        run.run()
    except (HostError, CloudError, RefusedError) as error:
        raise RefusedError(f"{error}{describe_stop(run)}") from None
    except KeyboardInterrupt:
        print_info(f"An update that has started continues on its host.{describe_stop(run)}")
        raise
    print_info(f"patched: {shorten(run.progress.done) or 'no host'}")
    return 0


def print_plan(run: Patch) -> None:
    if run.progress.done:
        print_info(f"resuming an interrupted patch. These hosts are done: {shorten(run.progress.done)}")
    for name in run.absent:
        warn(f"{name} does not respond, and is left out. When it is back, patch it with `--host {name}`")
    rows = (
        (str(number), host.name, host.role, run.statuses[host.name].get("reboot_reason") or "-")
        for number, batch in enumerate(run.batches, 1)
        for host in batch
    )
    print_table(("step", "host", "role", "needs a reboot"), rows)


def describe_stop(run: Patch) -> str:
    if not (names := ", ".join(run.progress.current)):
        return ""
    return f"\nThe patch stopped at {names}, which may still be cordoned. To resume, run this command again"
