"""Keep the list of the local cloud's resources, and create, update and delete them.

The `hardware` module makes the matching changes on the host.
"""

import threading
import time
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

from kube_ha.local.cloud import specs, state
from kube_ha.local.cloud.checks import dependents, first_conflict
from kube_ha.local.cloud.keeper import Keeper, Order
from kube_ha.local.cloud.objects import Bucket
from kube_ha.local.cloud.rolling import is_outdated, never_started
from kube_ha.local.cloud.specs import Kind
from kube_ha.local.cloud.state import Resource
from kube_ha.local.cloud.view import MachineView
from kube_ha.local.linux.cuts import Cut, CutKind, validate_cut
from kube_ha.local.linux.hardware import Hardware, MissingError
from kube_ha.local.linux.processors import scale_timeout
from kube_ha.local.linux.volumes import wipe
from kube_ha.local.provider.differences import replacement_properties
from kube_ha.local.provider.outputs import outputs, volume_file
from kube_ha.node.configuration import DESIRED, Configuration

if TYPE_CHECKING:
    from kube_ha.local.cloud.worker_update import WorkerUpdate

REMOVAL_TIMEOUT = 60.0
"""Seconds to wait for an old resource to be deleted before its name is reused."""


class ConflictError(Exception):
    """The request conflicts with an existing resource."""


class Cloud:
    """All resources of the local cloud, such as networks, machines and volumes.

    This class is thread-safe. One lock protects the list of resources. Slow changes on the host run without that lock.
    """

    def __init__(self, root: Path) -> None:
        self.root = root
        self.lock = threading.Condition()
        self.state = state.load(root / "state.json")
        self.hardware = Hardware(root, self.state, self.lock, self.save)
        self._removing: set[str] = set()
        self._timeout_factor = 1.0
        with suppress(ValueError):  # The provider reports an invalid factor.
            self._timeout_factor = scale_timeout(1)
        self._worker_updates: dict[str, WorkerUpdate] = {}

    def adopt(self) -> None:
        """Resume managing the saved resources after the local cloud's daemon restarts.

        Running machines are not restarted. Missing machines and networks are recreated.
        """
        for resource in reversed(self.state.removal_order()):
            self.hardware.adopt(resource.spec)
        for cut in self.state.cuts:
            self.hardware.cut(cut)

    def save(self) -> None:
        """Write the state to disk. The caller must hold the lock."""
        state.save(self.state, self.root / "state.json")

    # -- resources -----------------------------------------------------------------------------------------------

    def put(self, resource: Resource) -> dict[str, Any]:
        """Create or update a resource, and return its properties.

        Raises:
            ConflictError: The name is in use, or the resource is not valid in its network.
        """
        with self.lock:
            self.lock.wait_for(lambda: not self._is_being_deleted(resource), REMOVAL_TIMEOUT)
            resources = self.state.resources
            unrecorded = next((other for other in resources.values() if is_unrecorded(other, resource)), None)
            reason = first_conflict(resource, [other for other in resources.values() if other is not unrecorded])
            if reason:
                raise ConflictError(reason)
            old = (
                resources.pop(unrecorded.id).model_copy(update={"id": resource.id})
                if unrecorded
                else resources.get(resource.id)
            )
            resources[resource.id] = resource
            self.save()
        try:
            self.hardware.apply(resource.spec)
        except BaseException:
            self._roll_back(resource, old)
            raise
        return resource.spec.to_properties() | outputs(resource.spec, self.root)

    def _roll_back(self, resource: Resource, old: Resource | None) -> None:
        if old is None:
            self.remove(resource.id)
            return
        with self.lock:
            self.state.resources[resource.id] = old
            self.save()

    def confirm(self, resource_id: str) -> None:
        """Record that the Pulumi provider plugin knows about a newly created resource.

        Without this confirmation, the resource is deleted when the plugin exits.
        """
        with self.lock:
            resource = self._resource(resource_id)
            self.state.resources[resource_id] = resource.model_copy(update={"creator": None})
            self.save()

    def mark_recorded(self, resource_id: str) -> None:
        """Note that Pulumi has recorded the resource in the stack's state."""
        with self.lock:
            resource = self._resource(resource_id)
            self.state.resources[resource_id] = resource.model_copy(update={"unseen_by": None})
            self.save()

    def read(self, resource_id: str) -> dict[str, Any]:
        """Return a resource's properties.

        Raises:
            MissingError: The resource no longer exists.
        """
        with self.lock:
            spec = self._resource(resource_id).spec
        if not self.hardware.exists(spec):
            raise MissingError(
                f"resource {resource_id} is recorded in the local cloud's state, but no longer exists on this host"
            )
        return spec.to_properties() | outputs(spec, self.root)

    def remove(self, resource_id: str) -> None:
        """Delete a resource and its content. A missing resource is not an error.

        Raises:
            ConflictError: Other resources still use the resource.
        """
        with self.lock:
            resource = self.state.resources.get(resource_id)
            if resource is None:
                return
            using = dependents(resource, self.state.resources.values())
            if using:
                raise ConflictError(
                    f"cannot delete {resource.owner.urn}: it is used by"
                    f" {', '.join(user.owner.urn for user in using)}. Delete those resources first"
                )
            self._removing.add(resource_id)
        try:
            self.hardware.delete(resource.spec)
            with self.lock:
                self.state.resources.pop(resource_id, None)
                self.state.cuts = [c for c in self.state.cuts if c.network in self._network_names()]
                self.save()
        finally:
            with self.lock:
                self._removing.discard(resource_id)
                self.lock.notify_all()

    def remove_all(self, predicate: Callable[[Resource], bool]) -> list[str]:
        """Delete the matching resources, dependents first, and return their URNs."""
        with self.lock:
            resources = [resource for resource in self.state.removal_order() if predicate(resource)]
        for resource in resources:
            self.remove(resource.id)
        return [resource.owner.urn for resource in resources]

    def _resource(self, resource_id: str) -> Resource:
        if resource_id not in self.state.resources:
            raise MissingError(f"resource {resource_id} not found")
        return self.state.resources[resource_id]

    def _is_being_deleted(self, resource: Resource) -> bool:
        others = [other for other in self.state.resources.values() if other.identity == resource.identity]
        return any(other.id in self._removing or other.is_orphan for other in others)

    def _network_names(self) -> set[str]:
        return {resource.network for resource in self.state.of_kind(Kind.NETWORK)}

    # -- machines and faults -------------------------------------------------------------------------------------

    def networks_of(self, stack: str) -> list[str]:
        with self.lock:
            names = [r.network for r in self.state.of_kind(Kind.NETWORK) if r.owner.stack == stack]
            stacks = sorted({r.owner.stack for r in self.state.resources.values()})
        if not names:
            raise MissingError(
                f"stack {stack!r} has no resources on this host. Stacks with resources: {', '.join(stacks) or 'none'}"
            )
        return names

    def keeper(self, stack: str, machine: str) -> Keeper:
        for name in self.networks_of(stack):
            if keeper := self.hardware.keepers.get((name, machine)):
                return keeper
        machine_names = ", ".join(view.machine for view in self.machines() if view.network in self.networks_of(stack))
        raise MissingError(f"stack {stack!r} has no machine {machine!r}. Its machines: {machine_names or 'none'}")

    def machines(self) -> list[MachineView]:
        with self.lock:
            keepers = sorted(self.hardware.keepers.items())
        return [self._view(name, keeper) for (name, _), keeper in keepers]

    def _view(self, name: str, keeper: Keeper) -> MachineView:
        slot, running, last = keeper.place.slot, keeper.running, keeper.incarnation
        group, _ = self.hardware.slot(name, slot.machine)
        status = keeper.status if running and keeper.phase == "running" else None
        checks = update.checks.get(slot.machine) if (update := self._worker_updates.get(name)) else None
        return MachineView(
            network=name,
            group=group.name,
            machine=slot.machine,
            role=group.role,
            zone=slot.zone,
            address=str(slot.address),
            incarnation=last.number if last else 0,
            instance=last.id if last else "",
            init_pid=running.init.pid if running else None,
            up_since=running.booted if running else None,
            started=keeper.started and running is not None,
            quick_deaths=keeper.quick_deaths,
            ready=status.ready if status else False,
            phase=status.phase if status else keeper.phase,
            message=(checks or status).message if status else keeper.message,
            codes=(checks or status).codes if status else (),
            template=last.template if last else "",
            desired_template=group.template,
            rolling=keeper.rolling,
            cuts=tuple(cut.kind for cut in self.state.cuts if cut.affects(name, slot)),
        )

    def replace_next_outdated(self) -> None:
        """Replace the machines that cannot request it themselves: outdated workers, and machines that never started."""
        try:
            views = self.machines()
        except MissingError:
            return  # A machine is being removed.
        for name in {view.network for view in views}:
            machines = [view for view in views if view.network == name]
            for machine in never_started(machines, time.time(), self._timeout_factor):
                self._replace(name, "it has never reported a status", machine)
            if name not in self._worker_updates and any(view.rolling and is_outdated(view) for view in machines):
                from kube_ha.local.cloud.worker_update import WorkerUpdate  # noqa: PLC0415 - slow, and rarely needed

                replace = partial(self._replace, name, "its image, memory or user data is outdated")
                self._worker_updates[name] = WorkerUpdate(replace, partial(self._skipped_checks, name))
            if update := self._worker_updates.get(name):
                update.advance(machines)
        for name in self._worker_updates.keys() - {view.network for view in views}:
            del self._worker_updates[name]

    def _replace(self, name: str, reason: str, machine: str) -> None:
        if keeper := self.hardware.keepers.get((name, machine)):
            print(f"replacing {machine}: {reason}", flush=True)
            keeper.order(Order.REPLACE)

    def _skipped_checks(self, name: str) -> tuple[str, ...]:
        """Return the setting `skipChecks` of the cluster in a network."""
        with self.lock:
            listed = [resource.spec for resource in self.state.resources.values()]
        for bucket in (spec.name for spec in listed if isinstance(spec, specs.Bucket) and spec.network == name):
            with suppress(KeyError, ValueError), self.hardware.buckets[bucket].open(DESIRED)[1] as file:
                return Configuration.model_validate_json(file.read()).skipped_checks
        return ()

    def cut(self, stack: str, target: str, kind: CutKind) -> None:
        """Disconnect a zone or a machine from the network until `heal` is called.

        Raises:
            MissingError, UnknownTargetError: The target does not exist or does not support this kind of cut.
        """
        name = self._network_with(stack, target)
        validate_cut(self.hardware.cables(name, target), target, kind)
        cut = Cut(network=name, target=target, kind=kind)
        with self.lock:
            self.state.cuts = [*self.state.cuts, cut]
            self.save()
        self.hardware.cut(cut)

    def heal(self, stack: str) -> list[str]:
        """Undo all network faults in the stack. Return the names of the reconnected machines and zones."""
        names = self.networks_of(stack)
        with self.lock:
            cuts = [cut for cut in self.state.cuts if cut.network in names]
            self.state.cuts = [cut for cut in self.state.cuts if cut.network not in names]
            self.save()
        for cut in cuts:
            self.hardware.heal(cut)
        return [cut.target for cut in cuts]

    def wipe(self, stack: str, volume: str) -> None:
        """Erase a volume to simulate a disk replacement. Its machine is killed and boots without data.

        Raises:
            MissingError: The volume does not exist.
        """
        for name in self.networks_of(stack):
            file = volume_file(self.root, name, volume)
            if file.exists():
                keepers = [k for k in self.hardware.keepers.values() if k.volume == file and k.running]
                for keeper in keepers:
                    keeper.order(Order.WIPE)
                if not keepers:
                    wipe(file)
                return
        raise MissingError(f"stack {stack!r} has no volume {volume!r}")

    def bucket(self, stack: str, name: str) -> Bucket:
        networks = self.networks_of(stack)
        with self.lock:
            resources = self.state.of_kind(Kind.BUCKET)
        bucket_names = [r.spec.name for r in resources if r.network in networks and isinstance(r.spec, specs.Bucket)]
        if name not in bucket_names:
            raise MissingError(
                f"stack {stack!r} has no bucket {name!r}. Its buckets: {', '.join(bucket_names) or 'none'}"
            )
        return self.hardware.buckets[name]

    def _network_with(self, stack: str, target: str) -> str:
        names = self.networks_of(stack)
        for name in names:
            slots = self.hardware.slots(name)
            if target in self.hardware.addresses(name).zones or any(slot.machine == target for slot in slots):
                return name
        name = names[0]
        self.hardware.cables(name, target)
        return name


def is_unrecorded(old: Resource, new: Resource) -> bool:
    """Return whether `new` is a repeated request to create the existing resource `old`.

    Pulumi repeats a request if it was interrupted before saving the resource in its state. Both requests must come from
    the same stack and Pulumi backend.
    """
    return (
        old.id != new.id
        and old.owner == new.owner
        and old.identity == new.identity
        and old.creator is None
        and old.unseen_by is not None
        and old.unseen_by == new.unseen_by
        and not replacement_properties(new.kind, old.spec.to_properties(), new.spec.to_properties())
    )
