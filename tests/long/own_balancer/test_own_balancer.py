"""A production stack behind the user's own load balancer on this host, configured by `make balancer`."""

import shutil
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from ipaddress import IPv4Network
from pathlib import Path
from typing import Final

import pytest

from kube_ha.local.cloud.addresses import host_interface
from kube_ha.settings.load_balancer import HOST_ON_LOCAL
from tests.support.machines import clone as clones
from tests.support.machines.fixtures import destroyed_afterwards
from tests.support.machines.stack import UP_SECONDS, Stack, eventually
from tests.support.machines.steady_writer import writing

pytestmark = pytest.mark.timeout(1800)

COMMANDS: Final = {"haproxy": ("haproxy", "-db", "-f"), "envoy": ("envoy", "--log-level", "error", "-c")}


@contextmanager
def balancing(stack: Stack, kind: str) -> Iterator[None]:
    """Run the load balancer during the block."""
    program, *options = COMMANDS[kind]
    binary = shutil.which(program, path=f"/usr/sbin:/usr/bin:{Path(sys.executable).parent}")
    if binary is None:
        pytest.skip(f"{program} is not installed")
    file = stack.clone / f"{kind}.yaml"
    file.write_text(stack.make("balancer", f"KIND={kind}").output)
    process = subprocess.Popen([binary, *options, file], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    try:
        yield
        assert process.poll() is None, f"{kind} ended"
    finally:
        process.terminate()
        process.wait()


def routes(stack: Stack) -> str:
    """Return this host's routes to the stack's network."""
    command = ("ip", "route", "show", stack.declaration.cidr, "dev", host_interface(stack.name))
    return subprocess.run(command, capture_output=True, text=True, check=False).stdout


@pytest.fixture(scope="module")
def stack(clone: Path) -> Iterator[Stack]:
    """Yield a running stack with no load balancer in front of it."""
    new_stack = Stack(clones.PRODUCTION, clone)
    endpoint = IPv4Network(new_stack.declaration.cidr)[HOST_ON_LOCAL]
    with (clone / f"stacks/Pulumi.{new_stack.name}.yaml").open("a") as file:
        file.write(f"  kube-ha:loadBalancer: {{endpoint: {endpoint}}}\n")
    with destroyed_afterwards(new_stack):
        up = new_stack.start("make", "up", f"STACK={new_stack.name}")
        try:
            # Until the route to the stack's network exists, the node addresses may belong to other hosts.
            eventually(lambda: bool(routes(new_stack)), up.poll, UP_SECONDS)
            with balancing(new_stack, "haproxy"):
                output, _ = up.communicate(timeout=UP_SECONDS)
                assert up.returncode == 0, output
        finally:
            up.kill()
        yield new_stack


@pytest.mark.parametrize("kind", COMMANDS)
def test_load_balancer_removes_a_killed_node(stack: Stack, kind: str) -> None:
    with balancing(stack, kind):
        stack.wait_for_redundancy()
        with writing(stack) as writer:
            stack.injector.cut("master-2", "silent")
            stack.make("kill", "MACHINE=master-2")
            writer.await_service()
            stack.injector.heal()
            stack.wait_for_redundancy()
            print(stack.make("check").output)
