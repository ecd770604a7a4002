"""A production stack behind a load balancer of the user's own on this machine, set up as `make balancer` says."""

import shutil
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from ipaddress import IPv4Network
from pathlib import Path
from typing import Final

import pytest

from kube_ha.local.provider.addresses import host_interface
from kube_ha.settings.load_balancer import HOST_ON_LOCAL
from tests.support.machines import clone as clones
from tests.support.machines.stack import UP_SECONDS, Stack, eventually
from tests.support.machines.steady_writer import writing

pytestmark = pytest.mark.timeout(1800)

STARTS: Final = {"haproxy": ("haproxy", "-db", "-f"), "envoy": ("envoy", "--log-level", "error", "-c")}


@contextmanager
def balancing(stack: Stack, kind: str) -> Iterator[None]:
    """For as long as the block lasts."""
    program, *options = STARTS[kind]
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


def ways(stack: Stack) -> str:
    """This machine's routes into the stack's network."""
    shown = ("ip", "route", "show", stack.declaration.cidr, "dev", host_interface(stack.name))
    return subprocess.run(shown, capture_output=True, text=True, check=False).stdout


@pytest.fixture(scope="module")
def stack(clone: Path) -> Iterator[Stack]:
    """Up, with nobody in front of it."""
    made = Stack(clones.PRODUCTION, clone)
    endpoint = IPv4Network(made.declaration.cidr)[HOST_ON_LOCAL]
    with (clone / f"stacks/Pulumi.{made.name}.yaml").open("a") as file:
        file.write(f"  kube-ha:loadBalancer: {{endpoint: {endpoint}}}\n")
    up = made.start("make", "up", f"STACK={made.name}")
    try:
        # Before there is a way to its network, its nodes' addresses are somebody else's.
        eventually(lambda: bool(ways(made)), up.poll, UP_SECONDS)
        with balancing(made, "haproxy"):
            said, _ = up.communicate(timeout=UP_SECONDS)
            assert up.returncode == 0, said
        yield made
    finally:
        up.kill()
        made.down()


@pytest.mark.parametrize("kind", STARTS)
def test_a_killed_node_is_left_out(stack: Stack, kind: str) -> None:
    with balancing(stack, kind):
        stack.wait_for_redundancy()
        with writing(stack) as writer:
            stack.injector.cut("master-2", "silent")
            stack.make("kill", "MACHINE=master-2")
            writer.await_service()
            stack.injector.heal()
            stack.wait_for_redundancy()
            print(stack.make("check").output)
