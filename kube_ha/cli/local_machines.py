"""The machines of a stack on this host, beside what Pulumi's state says of them: that may be more, or older."""

import time
from typing import Final

from kube_ha.cli.deletion import name
from kube_ha.cli.engine import Engine, EngineError
from kube_ha.cli.refused import RefusedError
from kube_ha.local.provider import progress, state
from kube_ha.local.provider.client import Client, root
from kube_ha.local.provider.processors import extended
from kube_ha.local.provider.specs import Kind, Readiness, parse
from kube_ha.node.etcd.membership import NO_QUORUM
from kube_ha.toolchain.progress import far, step

GROUP: Final = "local:index:MachineGroup"
READINESS: Final = "local:index:Readiness"
POLL_SECONDS: Final = 0.5
LOST_SECONDS: Final = 90.0
"""After so long members that have lost their disks do not wait for others that only boot."""


def refuse_lost(engine: Engine) -> None:
    """That this host has what the state says: another one, or one that was cleaned up, has none of it.

    Raises:
        RefusedError: it lacks a group of machines; an `up` would find nothing to change, and wait for none of them.
    """
    said = {resource["id"]: resource for resource in engine.resources() if resource["type"] == GROUP}
    gone = said.keys() - state.load(root() / "state.json").resources.keys() if said else ()
    if gone:
        names = ", ".join(sorted(name(said[one]) for one in gone))
        raise RefusedError(
            f"stack {engine.stack} was up, and this host has no {names} any more, nor the data. Remove what is left of"
            f" it: make down STACK={engine.stack}; then make up STACK={engine.stack}"
        )


def await_ready(engine: Engine, client: Client | None = None) -> None:
    """Wait for machines that Pulumi did not: after an `up` that was interrupted it finds them unchanged.

    Raises:
        EngineError: they are not ready in time.
    """
    waits = [resource["inputs"] for resource in engine.resources() if resource["type"] == READINESS]
    if not waits:
        return
    wanted = parse(Kind.READINESS, {key: value for key, value in waits[0].items() if not key.startswith("__")})
    assert isinstance(wanted, Readiness)  # noqa: S101 - for the type checker
    client = client or Client()
    if not (missing := lacking(client, wanted)):
        return
    begun = asked = time.monotonic()
    with step("machines that are not ready yet"):
        while missing := lacking(client, wanted):
            summary = progress.summary("ready", len(wanted.machines), missing)
            if time.monotonic() > begun + extended(wanted.timeout_seconds):
                raise EngineError(f"stack {engine.stack}: {summary}; more: make machines STACK={engine.stack}")
            if not any(NO_QUORUM in why for why in missing.values()):
                asked = time.monotonic()
            elif time.monotonic() - asked > LOST_SECONDS:
                raise EngineError(
                    f"stack {engine.stack}: {summary}. If the disks of most members are gone, `make restore"
                    f" STACK={engine.stack}` brings back a snapshot"
                )
            far(summary)
            time.sleep(POLL_SECONDS)


def lacking(client: Client, wanted: Readiness) -> dict[str, str]:
    """Machine → what keeps it from being ready as it is meant to be."""
    views = {view.machine: view for view in client.machines(network=wanted.network)}
    found = {
        name: progress.lacking(views[name], wanted.templates) if name in views else "there is no such machine"
        for name in wanted.machines
    }
    return {name: why for name, why in sorted(found.items()) if why}
