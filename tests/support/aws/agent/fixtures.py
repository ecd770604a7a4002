"""An emulated AWS for each file of the agent's AWS side, and a machine in it."""

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import boto3
import pytest

from kube_ha.node.agent.clouds import aws_network, ec2_metadata
from kube_ha.node.agent.clouds.aws import Aws
from tests.emulation.providers.aws.instance_data import InstanceMetadata
from tests.emulation.providers.aws.metadata import serving
from tests.support.aws.agent import world as worlds
from tests.support.aws.agent.world import World

CREDENTIALS = ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN", "AWS_PROFILE")
METADATA_SECONDS = 60


@dataclass
class Machine:
    """A machine, as its agent sees it."""

    cloud: Aws
    instance: str
    commands: list[list[str]]
    """What it did to its own network."""
    role: str


@pytest.fixture(scope="module")
def world(emulated: str) -> World:
    return worlds.make(emulated)


def as_machine(patch: pytest.MonkeyPatch, metadata: str, endpoint: str, folder: Path) -> None:
    """The SDK asks this metadata service for the role's credentials and no one else."""
    patch.setenv("AWS_EC2_METADATA_SERVICE_ENDPOINT", metadata)
    # The real service answers from memory. This one asks the emulator several times for each request.
    patch.setenv("AWS_METADATA_SERVICE_TIMEOUT", str(METADATA_SECONDS))
    patch.setattr(ec2_metadata, "TIMEOUT", METADATA_SECONDS)
    patch.setenv("AWS_ENDPOINT_URL", endpoint)
    for name in ("AWS_SHARED_CREDENTIALS_FILE", "AWS_CONFIG_FILE"):
        patch.setenv(name, str(folder / "none"))
    for name in CREDENTIALS:
        patch.delenv(name, raising=False)
    patch.setattr(boto3, "DEFAULT_SESSION", None)


@contextmanager
def boot(
    world: World, instance: str, role: str, disks: Path, *, policy: dict[str, Any] | None = None
) -> Iterator[Machine]:
    """This process is the machine."""
    commands: list[list[str]] = []
    world.employ(instance, role, policy or worlds.policy(worlds.CLUSTER, "master"))
    records = InstanceMetadata(world.owner)
    # What never changes about a machine takes longer to look up than its agent waits.
    records(instance)
    with serving(lambda address: records(instance)) as service, pytest.MonkeyPatch.context() as patch:
        as_machine(patch, service, world.url, disks)
        patch.setattr(aws_network, "device_of", lambda mac: "ens5")
        cloud = Aws(worlds.BUCKET, run=lambda command: commands.append(list(command)), disks=disks)
        yield Machine(cloud, instance, commands, role)


@pytest.fixture(scope="module")
def machine(
    world: World, tmp_path_factory: pytest.TempPathFactory, request: pytest.FixtureRequest
) -> Iterator[Machine]:
    """A master of production, which carries a member: the only machine of its group."""
    name = f"{request.module.__name__.rsplit('.', 1)[1]}-1"
    disks = tmp_path_factory.mktemp("disks")
    worlds.disk(disks, worlds.volume(world, name))
    (instance,) = world.launch(name, machine=name, role="master")
    with boot(world, instance, f"role-of-{name}", disks) as booted:
        yield booted
