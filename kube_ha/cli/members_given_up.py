"""Volumes of etcd members that a stack has no more: protected, they would make an `up` and its preview fail."""

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Final

from kube_ha.cli import configuration
from kube_ha.cli.deletion import Resource, name
from kube_ha.cli.engine import Engine
from kube_ha.toolchain.progress import say

VOLUMES: Final = ("aws:ebs/volume:Volume", "local:index:Volume")
"""Types of what members keep their data on, each named as its member."""


@contextmanager
def released(engine: Engine) -> Iterator[None]:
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
