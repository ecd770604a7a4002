"""CLI behavior that is specific to the local cloud, which runs a cluster's machines on this host."""

import subprocess
from collections.abc import Mapping
from contextlib import AbstractContextManager, nullcontext
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

from kube_ha.cli.backup.bare_bucket import cluster_ids
from kube_ha.cli.base.engine import Engine, EngineError
from kube_ha.cli.clouds.cloud_commands import CloudCommands
from kube_ha.cli.status.machine_logs import Shell
from kube_ha.cli.status.model import Instance
from kube_ha.local.clients.bucket_client import BucketClient
from kube_ha.local.clients.client import Client, CloudRefusalError, UnreachableError
from kube_ha.local.clients.faults import MACHINE_PATH, enter
from kube_ha.local.cloud import ownership, state
from kube_ha.local.cloud.rolling import is_outdated
from kube_ha.local.cloud.specs import WORKER, Bucket
from kube_ha.local.cloud.view import MachineView
from kube_ha.local.provider.progress import describe_status
from kube_ha.operations.base.object_store import LocalStore, Store
from kube_ha.operations.base.refused import RefusedError
from kube_ha.operations.base.stack_state import LOCAL_GROUP, outputs_of

if TYPE_CHECKING:
    from kube_ha.settings.stack import Settings


class LocalCommands(CloudCommands):
    has_account = False

    def store(self, engine: Engine) -> Store | None:
        bucket = outputs_of(engine.resources(), "local:index:Bucket", engine.cluster)
        if not bucket:
            return None
        client = Client()
        try:
            ownership.check_ownership(client.root, engine.stack, ownership.current_backend(engine.env))
        except ownership.OwnershipError as error:
            raise EngineError(str(error)) from None
        return LocalStore(BucketClient(client, engine.stack, bucket["name"]))

    def open_bucket(self, name: str, provider: Mapping[str, str]) -> tuple[Store, list[str]]:
        client = Client()
        resources = state.load(client.root / "state.json").resources.values()
        stacks = {entry.spec.name: entry.owner.stack for entry in resources if isinstance(entry.spec, Bucket)}
        if name not in stacks:
            raise RefusedError(f"this host has no local bucket {name}. Its buckets: {', '.join(stacks) or 'none'}")
        store = LocalStore(BucketClient(client, stacks[name], name))
        return store, cluster_ids(entry.key for entry in store.list("clusters/"))

    def instances(self, engine: Engine) -> list[Instance]:
        return [to_instance(view, engine.stack) for view in machine_views(engine)]

    def console(self, engine: Engine, instance: Instance) -> str:
        network = next(view.network for view in machine_views(engine) if view.machine == instance.machine)
        file = Path(Client().console(network, instance.machine, 0)["file"])
        return file.read_text(errors="replace") if file.exists() else ""

    def shell(self, engine: Engine, instance: Instance) -> AbstractContextManager[Shell]:
        init_pid = next(view.init_pid for view in machine_views(engine) if view.machine == instance.machine)
        if init_pid is None:
            raise RefusedError(f"{instance.machine} is not running. To see its console, omit --component and --follow")

        def run(script: str) -> str:
            command = enter(init_pid, "env", f"PATH={MACHINE_PATH}", "sh", "-c", script)
            result = subprocess.run(command, capture_output=True, text=True, errors="replace", check=False)
            if result.returncode != 0:
                raise RefusedError(
                    f"cannot run a command on {instance.machine} ({result.stderr.strip()}). Run kube-ha as root, and"
                    " check that the machine is running"
                )
            return result.stdout

        return nullcontext(run)

    def reserved_addresses(self, engine: Engine, settings: Settings) -> Mapping[str, str]:
        from kube_ha.components.local.self_managed import addresses  # noqa: PLC0415 - `status` does not need it

        return addresses.plan(settings.network.cidr, settings.topology).machines


def machine_views(engine: Engine) -> list[MachineView]:
    """Return the local machines of the selected cluster.

    Machines are filtered by network, because a stack can contain several clusters, each with its own network.
    """
    networks = [resource["inputs"]["network"] for resource in engine.resources() if resource["type"] == LOCAL_GROUP]
    client = Client()
    try:
        return client.machines(stack=engine.stack, network=networks[0]) if networks and client.has_state else []
    except (CloudRefusalError, UnreachableError) as error:
        raise RefusedError(str(error)) from None


def to_instance(view: MachineView, stack: str = "local") -> Instance:
    outdated = bool(view.template) and is_outdated(view) and (view.role != WORKER or view.rolling)
    instance = partial(Instance, view.instance, view.machine, view.role, view.zone, outdated)
    wait = f"Wait with `kube-ha status --stack {stack} --wait`"
    if view.cuts:
        problem = "the machine is cut off from the network until you run `kube-ha heal`"
        return instance(problem, next_step=f"Run `kube-ha heal --stack {stack}`")
    if view.init_pid is None:
        return instance("not running", next_step=wait)
    if not view.ready and view.phase == "running":
        return instance("the machine is still booting. Its kube-ha agent has not reported a status yet", next_step=wait)
    return instance("" if view.ready else describe_status(view), ready=view.ready, agent_responds=True)
