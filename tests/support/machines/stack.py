"""Operate a stack as a user does, with make, pulumi and kubectl in the clone."""

import os
import signal
import subprocess
import time
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from functools import cached_property
from pathlib import Path
from typing import Any, Final

from kube_ha.drills.clouds.local import LocalInjector
from kube_ha.drills.cluster import Cluster
from kube_ha.drills.fault import View
from kube_ha.local.clients.client import Client
from kube_ha.local.cloud.view import MachineView
from kube_ha.node.base.step import Paths
from kube_ha.node.etcd.etcd import Files, client_url
from kube_ha.node.kubernetes.api.kubectl import as_json_list
from kube_ha.toolchain import environment
from kube_ha.toolchain.cache import binary
from tests.support.machines.clone import StackDeclaration

UP_SECONDS: Final = 900.0
"""Timeout against a hang. Tests that measure the time have their own limits."""
REDUNDANCY_SECONDS: Final = 300.0
"""Longer than the three minutes after which the cluster lock of a dead holder expires."""
VIEW_SECONDS: Final = 60.0


@dataclass(frozen=True)
class CommandResult:
    """The result of a finished command."""

    status: int
    output: str
    seconds: float


@dataclass
class Stack:
    """One stack of the clone."""

    declaration: StackDeclaration
    clone: Path
    ups: list[CommandResult] = field(default_factory=list)
    """The result of each `make up`, in order."""
    transcript: list[tuple[tuple[str, ...], str]] = field(default_factory=list, repr=False)
    """Each finished command with its output."""
    joined_by_hand: set[str] = field(default_factory=set)
    """Workers outside groups, which do not report their readiness to the local cloud."""

    @property
    def name(self) -> str:
        """Name of the stack and of its network."""
        return self.declaration.name

    @property
    def kubeconfig(self) -> Path:
        """Path of the kubeconfig that `make up` writes."""
        return self.clone / ".state" / f"kubeconfig-{self.name}"

    # -- commands ------------------------------------------------------------------------------------------------

    def start(self, *command: str) -> subprocess.Popen[str]:
        """Start a command in the clone, in its own process group, as a shell does."""
        # Do not pass the variables of the outer make and of CI to the clone's make.
        outer = {name: value for name, value in os.environ.items() if not name.startswith(("MAKE", "MFLAGS", "CI"))}
        return subprocess.Popen(
            command,
            cwd=self.clone,
            env={**outer, **environment.variables(outer, self.clone)},
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            start_new_session=True,
        )

    def run(self, *command: str, fails: bool = False, timeout: float = 120) -> CommandResult:
        """Run a command, and assert that it fails or succeeds as expected."""
        started = time.monotonic()
        process = self.start(*command)
        try:
            output, _ = process.communicate(timeout=timeout)
        except subprocess.TimeoutExpired:
            os.killpg(process.pid, signal.SIGKILL)
            output, _ = process.communicate()
            raise AssertionError(f"{' '.join(command)} did not end in {timeout:g} s:\n{output}") from None
        result = CommandResult(process.returncode, output, time.monotonic() - started)
        self.transcript.append((command, output))
        assert (result.status != 0) == fails, f"{' '.join(command)} ended with {result.status}:\n{output}"
        return result

    def make(self, target: str, *words: str, fails: bool = False, timeout: float = UP_SECONDS) -> CommandResult:
        """Run `make <target> STACK=<name>`."""
        command = ("make", "--no-print-directory", target, f"STACK={self.name}", *words)
        return self.run(*command, fails=fails, timeout=timeout)

    def up(self) -> CommandResult:
        """Run `make up`, which returns when the stack is healthy."""
        result = self.make("up")
        self.ups.append(result)
        return result

    def down(self) -> CommandResult:
        return self.make("down")

    def verify(self) -> CommandResult:
        """Run `kube-ha verify`, and assert that applications work."""
        return self.make("verify")

    def pulumi(self, *words: str, fails: bool = False) -> CommandResult:
        """Run a pulumi command on the stack."""
        command = (str(binary("pulumi")), *words, "--stack", self.name, "--non-interactive", "--color", "never")
        return self.run(*command, fails=fails, timeout=300)

    def kubectl(self, *words: str, fails: bool = False, timeout: float = 120) -> str:
        """Run kubectl through the API endpoint, and return its output."""
        command = (str(binary("kubectl")), "--kubeconfig", str(self.kubeconfig), *words)
        return self.run(*command, fails=fails, timeout=timeout).output

    def apply(self, *objects: Mapping[str, Any]) -> None:
        file = self.clone / "objects.json"
        file.write_text(as_json_list(map(dict, objects)))
        self.kubectl("apply", f"--filename={file}")

    # -- the cluster ---------------------------------------------------------------------------------------------

    @cached_property
    def injector(self) -> LocalInjector:
        return LocalInjector(self.name)

    @property
    def cluster(self) -> Cluster:
        return Cluster(self.kubeconfig, self.injector)

    def machines(self) -> dict[str, MachineView]:
        """Return the stack's machines by name."""
        return {view.machine: view for view in Client().machines(stack=self.name)}

    def problems(self) -> list[str]:
        """Return the machines that are not ready, and the other problems that prevent full redundancy."""
        reporting = (view for name, view in self.machines().items() if name not in self.joined_by_hand)
        unready = [f"{view.machine}: {view.phase} {view.message}" for view in reporting if not view.ready]
        return [*unready, *self.cluster.redundancy_problems()]

    def wait_for_redundancy(self, seconds: float = REDUNDANCY_SECONDS) -> None:
        """Wait until all machines are ready and the cluster has full redundancy."""
        eventually(lambda: not self.problems(), self.problems, seconds)

    def view(self) -> View:
        """Return the cluster view once it has an etcd leader and an active load balancer.

        A single query can miss either one if a machine is too busy to respond within a second.
        """
        views: list[View] = []

        def complete() -> bool:
            views.append(self.cluster.view())
            latest = views[-1]
            return bool(latest.leader and (latest.active_balancer or not latest.with_role("balancer")))

        eventually(complete, lambda: (views[-1:], self.problems()), VIEW_SECONDS)
        return views[-1]

    def leader(self) -> str:
        """Return the name of the machine that runs the etcd leader."""
        return self.view().leader or ""

    def move_leader_to_balancer_zone(self) -> str:
        """Move etcd's leadership to the zone of the active load balancer, and return that zone."""
        view = self.view()
        assert view.active_balancer and view.leader
        zone = view.machine_named(view.active_balancer).zone
        member = next(machine.name for machine in view.members if machine.zone == zone)
        if member != view.leader:
            self.etcdctl(view.leader, "move-leader", self.member_ids(view.leader)[member])
        return zone

    def incarnations(self) -> dict[str, int]:
        """Return how often each machine has booted."""
        return {name: view.incarnation for name, view in self.machines().items()}

    def etcdctl(self, machine: str, *words: str) -> str:
        """Run etcdctl on a machine against its own member, and return the output."""
        return self.injector.run(machine, *self.etcdctl_command(machine), *words)

    def etcdctl_command(self, machine: str) -> tuple[str, ...]:
        """Return the etcdctl command with the endpoint and certificates of the machine's member."""
        files = Files(Paths().etcd_configuration)
        return (
            "etcdctl",
            f"--endpoints={client_url(self.machines()[machine].address)}",
            "--command-timeout=15s",
            f"--cacert={files.authority('client')}",
            f"--cert={files.certificate('client')}",
            f"--key={files.key('client')}",
        )

    def member_ids(self, asked: str) -> dict[str, str]:
        """Return the hexadecimal etcd member IDs by name, as the member on the given machine lists them."""
        rows = [line.split(", ") for line in self.etcdctl(asked, "member", "list").splitlines()]
        return {name: identity for identity, _, name, *_ in rows}

    def console(self, machine: str) -> str:
        """Return the console output of all incarnations of a machine."""
        view = self.machines()[machine]
        return Path(Client().console(view.network, machine, 0)["file"]).read_text(errors="replace")


def eventually(holds: Callable[[], bool], otherwise: Callable[[], Any], seconds: float) -> None:
    """Wait until a condition returns True. An exception, such as during a leader election, counts as False.

    On timeout, the assertion message contains the result of the second callable.
    """
    until = time.monotonic() + seconds
    while (result := _result_or_error(holds)) is not True:
        assert time.monotonic() < until, (
            f"timed out after {seconds:g} s: {_result_or_error(otherwise)}; last result: {result!r}"
        )
        time.sleep(0.5)


def _result_or_error(ask: Callable[[], Any]) -> Any:
    try:
        return ask()
    except Exception as error:
        return error
