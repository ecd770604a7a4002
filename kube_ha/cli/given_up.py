"""Protected resources that a stack has dropped: they would make an `up` or its preview fail."""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from typing import Final

from kube_ha.cli import configuration
from kube_ha.cli.deletion import Resource, name
from kube_ha.cli.engine import Engine
from kube_ha.settings.stack import Settings
from kube_ha.toolchain.progress import console, say

VOLUMES: Final = ("aws:ebs/volume:Volume", "local:index:Volume")
"""Types of what members keep their data on, each named as its member."""

BALANCER: Final = "aws:lb/loadBalancer:LoadBalancer"


@contextmanager
def volumes_released(engine: Engine) -> Iterator[None]:
    """Within this the engine may delete them; what it did not is protected again afterwards."""
    protected = [one for one in engine.resources() if one["type"] in VOLUMES and one.get("protect")]
    wanted = members(engine) if protected else set()
    found = [one for one in protected if name(one) not in wanted]
    if found:
        names = ", ".join(name(one) for one in found)
        said = "no member of this stack any more. Its volume goes with its machine; the others have the same data"
        say(f"{names}: {said}")
        change(engine, "unprotect", found)
    try:
        yield
    finally:
        there = {one["urn"] for one in engine.resources()} if found else set()
        change(engine, "protect", [one for one in found if one["urn"] in there])


def members(engine: Engine) -> set[str]:
    """Names of those that the stack is to have."""
    return {member.name for member in configuration.settings(engine).topology.members}


def change(engine: Engine, how: str, resources: list[Resource]) -> None:
    """Protect them, or not."""
    if resources:
        engine.read("state", how, *(one["urn"] for one in resources), "--yes", "--stack", engine.stack)


def unlock_balancers(engine: Engine) -> None:
    """Let the engine delete those on AWS. Raises `RefusedError` where AWS does not."""
    there = [one for one in engine.resources() if one["type"] == BALANCER]
    if not there:
        return
    found = unwanted(configuration.settings(engine), engine.stack, there)
    for one in found:
        console.print(f"load balancer {name(one)}: this stack has it no more, or another one in its place: deleted")
    if found:
        from kube_ha.cli.aws import protections, session  # noqa: PLC0415 - the SDK is slow to import

        protections.lift(session.of(engine), found)


def unwanted(settings: Settings, stack: str, balancers: Sequence[Resource]) -> list[Resource]:
    """Those that the settings do not have; nobody can move one into the internet or out of it."""
    said = settings.load_balancer
    internal = {stack: True} if settings.topology.load_balancer else {}
    if said.public:
        internal[f"{stack}-public"] = False
    if said.certificate:
        internal[f"{stack}-tokens"] = not said.public
    return [one for one in balancers if internal.get(name(one)) is not bool(one["inputs"].get("internal"))]
