"""Which machine this is: the document, completed by what the cloud says, and the address that belongs to it."""

import dataclasses
import json
import socket
from pathlib import Path
from typing import Final

from kube_ha.node.agent.base.files import write
from kube_ha.node.agent.cloud import Cloud, CloudError, Instance
from kube_ha.node.agent.machine import networkd
from kube_ha.node.agent.step import Context, Step
from kube_ha.node.boot.machine import Machine

OUTSIDE: Final = "192.0.2.1"
"""Of a range that is for documentation: nothing is sent there, the kernel is asked by which way it would be."""


def complete(machine: Machine, instance: Instance) -> Machine:
    """The document with what it leaves to the cloud to say."""
    return machine.model_copy(
        update={
            "name": machine.name or instance.machine,
            "zone": machine.zone or instance.zone,
            "address": machine.address or instance.address,
            "provider_id": instance.provider_id,
        }
    )


def instance_of(cloud: Cloud, state: Path) -> Instance:
    """This machine's record from the cloud; the last known one if the cloud does not answer.

    A machine that was rebooted while the cloud's API is down still knows who it is.

    Raises:
        CloudError: the cloud does not answer and never has on this machine.
    """
    remembered = state / "instance.json"
    try:
        instance = cloud.instance()
    except CloudError:
        if not remembered.is_file():
            raise
        return Instance(**json.loads(remembered.read_text()))
    write(remembered, json.dumps(dataclasses.asdict(instance)).encode())
    return instance


class Identity(Step):
    """Takes the machine's address, and takes it again where something removed it: etcd has no other."""

    name = "identity"

    def run(self, context: Context) -> None:
        machine = context.machine
        context.log(self.name, f"{machine.role.value} {machine.name} in {machine.zone} at {machine.address}")
        if machine.address != context.instance.address:
            networkd.leave_static_addresses(context.paths.root, context.log)
            context.cloud.take_address(machine.address)

    def tick(self, context: Context) -> str | None:
        machine = context.machine
        others = [member.address for member in machine.etcd.members if member.address != machine.address]
        if machine.address != context.instance.address and not is_source(machine.address, OUTSIDE, *others):
            context.cloud.take_address(machine.address)
            context.log(self.name, f"{machine.address} or its routes were gone from this machine: taken again")
        return None


def is_source(address: str, *destinations: str) -> bool:
    """Whether this machine has the address and speaks from it to all of these."""
    for destination in destinations:
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as one:
            try:
                one.connect((destination, 9))
            except OSError:
                return False
            if one.getsockname()[0] != address:
                return False
    return True
