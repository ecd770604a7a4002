"""Compares a local stack's actual machines with Pulumi's state, which can be out of date."""

import time
from typing import Final

from kube_ha.cli.base.engine import Engine, EngineError
from kube_ha.control_plane.machine_progress import Pending, reasons_of
from kube_ha.local.clients.client import Client, root
from kube_ha.local.cloud import state
from kube_ha.local.cloud.specs import Kind, Readiness, parse
from kube_ha.local.linux.processors import scale_timeout
from kube_ha.local.provider import progress
from kube_ha.node.verify import roll_state
from kube_ha.operations.base.refused import RefusedError
from kube_ha.operations.base.stack_state import LOCAL_GROUP, resource_name
from kube_ha.toolchain.progress import step, update_progress

GROUP: Final = LOCAL_GROUP
READINESS: Final = "local:index:Readiness"
POLL_SECONDS: Final = 0.5
NO_QUORUM_SECONDS: Final = 90.0
"""How long to wait for etcd quorum before the command fails and advises the user to restore a snapshot.

If there is still no quorum after this time, the members have probably lost their disks and are not just booting.
"""


def require_machines_exist(engine: Engine) -> None:
    """Check that the machine groups in the Pulumi state exist on this host.

    They are missing if the stack was deployed on another host, or if its data was deleted from this host.

    Raises:
        RefusedError: A group is missing. An update would see no changes and would not create the machines.
    """
    groups = {resource["id"]: resource for resource in engine.resources() if resource["type"] == GROUP}
    missing_ids = groups.keys() - state.load(root() / "state.json").resources.keys() if groups else ()
    if missing_ids:
        names = ", ".join(sorted(resource_name(groups[group_id]) for group_id in missing_ids))
        raise RefusedError(
            f"the Pulumi state of stack {engine.stack} lists machine groups that no longer exist on this"
            f" host: {names}. Their data is missing too. To recreate the stack, run `kube-ha down --stack"
            f" {engine.stack}`, then `kube-ha up --stack {engine.stack}`"
        )


def await_ready(engine: Engine, client: Client | None = None) -> None:
    """Wait until all machines of a local stack are ready.

    Pulumi normally waits for this. But after an interrupted update, the next update sees no changes and does not wait.

    Raises:
        EngineError: The machines did not become ready in time.
    """
    waits = [resource["inputs"] for resource in engine.resources() if resource["type"] == READINESS]
    if not waits:
        return
    readiness = parse(Kind.READINESS, {key: value for key, value in waits[0].items() if not key.startswith("__")})
    assert isinstance(readiness, Readiness)  # noqa: S101 - for the type checker
    client = client or Client()
    if not pending_machines(client, readiness):
        return
    started = no_quorum_since = time.monotonic()
    with step("waiting for the machines to become ready"):
        while missing := pending_machines(client, readiness):
            summary = progress.summary("ready", len(readiness.machines), reasons_of(missing))
            if any(pending.has_stopped for pending in missing.values()):
                raise EngineError(f"stack {engine.stack}: {summary}\n{roll_state.ADVICE}")
            if time.monotonic() > started + scale_timeout(readiness.timeout_seconds):
                raise EngineError(
                    f"timed out waiting for stack {engine.stack}: {summary}. For details, run `kube-ha status"
                    f" --stack {engine.stack}`"
                )
            if not any(pending.lacks_quorum for pending in missing.values()):
                no_quorum_since = time.monotonic()
            elif time.monotonic() - no_quorum_since > NO_QUORUM_SECONDS:
                raise EngineError(
                    f"stack {engine.stack} has no etcd quorum: {summary}. If most etcd members have lost"
                    f" their disks, restore a snapshot with `kube-ha restore --stack {engine.stack}`"
                )
            update_progress(summary)
            time.sleep(POLL_SECONDS)


def pending_machines(client: Client, readiness: Readiness) -> dict[str, Pending]:
    views = client.machines(network=readiness.network)
    return progress.pending_machines(readiness.machines, views, readiness.templates)


def unready_machines(client: Client, readiness: Readiness) -> dict[str, str]:
    """Return a map from the name of each machine that is not ready to the reason."""
    return reasons_of(pending_machines(client, readiness))
