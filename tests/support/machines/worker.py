"""Add a worker to a local stack as a user would: as a machine group with its own cloud-init configuration."""

from collections.abc import Iterator
from contextlib import contextmanager
from ipaddress import IPv4Network
from typing import Final

from kube_ha.local.clients.client import Client
from tests.support.machines.stack import Stack, eventually

NAME: Final = "worker-1"
ZONE: Final = "zone-a"
MEMORY_MB: Final = 1024
READY_SECONDS: Final = 180


@contextmanager
def joined(stack: Stack, user_data: str) -> Iterator[str]:
    """Run a worker with this user data during the block, and yield its name."""
    client, identity = Client(), f"{stack.name}-{NAME}"
    owner = {"stack": stack.name, "urn": f"urn:pulumi:{stack.name}::kube-ha::local:index:MachineGroup::{NAME}"}
    client.put(identity, {"kind": "MachineGroup", "owner": owner, "spec": group(stack, user_data)})
    stack.joined_by_hand.add(NAME)
    try:
        yield NAME
    finally:
        stack.joined_by_hand.remove(NAME)
        client.remove(identity)
        stack.kubectl("delete", "node", NAME, "--ignore-not-found")


def is_ready(stack: Stack, name: str) -> bool:
    return " Ready " in stack.kubectl("get", "node", name, "--ignore-not-found")


def await_ready(stack: Stack, name: str) -> None:
    eventually(lambda: is_ready(stack, name), lambda: stack.console(name)[-4000:], READY_SECONDS)


def printed_user_data(stack: Stack) -> str:
    """Return the user data that `make worker` prints."""
    output = stack.make("worker", f"ZONE={ZONE}").output
    return output[output.index("#cloud-config") :]


def group(stack: Stack, user_data: str) -> dict[str, object]:
    """Return the spec of the worker's machine group, with the image of the control plane nodes."""
    machines = [resource["spec"] for resource in Client().resources() if resource["owner"]["stack"] == stack.name]
    image = next(spec["image"] for spec in machines if spec.get("role") == "master")
    return {
        "name": NAME,
        "network": stack.name,
        "role": "worker",
        "image": image,
        "userData": user_data,
        "memoryMb": MEMORY_MB,
        "slots": [{"machine": NAME, "zone": ZONE, "address": str(IPv4Network(stack.declaration.cidr)[256 + 41])}],
    }
