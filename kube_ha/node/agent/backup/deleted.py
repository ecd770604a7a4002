"""Reads objects from an earlier state of the cluster and writes them to the live cluster."""

import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace
from typing import Final

from kube_ha.node.agent.backup import recreation
from kube_ha.node.agent.backup.discovery import definitions, resources, storage_resource_name
from kube_ha.node.agent.backup.recreation import OBJECTS_PER_COMMAND, resource
from kube_ha.node.agent.base.kubectl import Kubectl, KubectlError, as_json_list
from kube_ha.node.agent.step import NotYetError
from kube_ha.node.etcd.snapshots import Request
from kube_ha.node.kubernetes import object_recovery, owner_references
from kube_ha.node.kubernetes.object_recovery import Revival
from kube_ha.node.kubernetes.objects import DEFINITION, VOLUME, Object, full_title, identity, is_token, kind

KINDS_PER_COMMAND: Final = 20
WITH_MANAGERS: Final = "--show-managed-fields"
NEVER_READ: Final = ("events", "events.events.k8s.io", "nodes", "customresourcedefinitions.apiextensions.k8s.io")
NUMEROUS: Final = ("pods", "endpoints", "endpointslices.discovery.k8s.io", "leases.coordination.k8s.io")
"""Resource types that a search of all namespaces skips. They hold no data, and a large cluster has too many."""
DELETION_TIMEOUT_SECONDS: Final = 60.0
"""Seconds to wait for Kubernetes to finish deleting an object. Only then can the object be recovered from a snapshot.

The value is twice a pod's default grace period.
"""
IGNORED_ERRORS: Final = ("(AlreadyExists)", "Warning: ")


def read(kubectl: Kubectl, request: Request) -> tuple[list[Object], list[Object]]:
    """Read the Kubernetes objects that the user wants to recover, and return two lists.

    The first list has the requested object. It also has the objects that are deleted with it: the contents of a
    Namespace or a CRD, and everything that they own. The second list has their dependencies: CRDs and retained
    PersistentVolumes.
    """
    crds = definitions(kubectl)
    scope = [f"--namespace={request.namespace}"] if request.namespace else []
    target = None
    with ignore_unknown_kind():
        target = kubectl.get(request.object or f"namespace/{request.namespace}", *scope, WITH_MANAGERS)
    if target is None:
        return [], []
    objects: list[Object] = [target]
    if kind(target) == DEFINITION:
        objects += kubectl.items(storage_resource_name(target), *(scope or ["--all-namespaces"]), WITH_MANAGERS)
    elif kind(target) == "Namespace":
        objects += namespace_objects(kubectl, target["metadata"]["name"], crds)
    objects += owner_references.dependents(objects, possible_dependents(kubectl, target, crds))
    kinds, volumes = (
        {(object_recovery.group(obj), obj["kind"]) for obj in objects},
        set(map(object_recovery.volume_of, objects)),
    )
    used = [obj for obj in crds if (obj["spec"]["group"], obj["spec"]["names"]["kind"]) in kinds]
    needed: list[Object] = [
        definition for obj in used if (definition := kubectl.get(DEFINITION, obj["metadata"]["name"], WITH_MANAGERS))
    ]
    retained = filter(object_recovery.is_retained, kubectl.items("persistentvolumes"))
    needed += [obj for obj in retained if obj["metadata"]["name"] in volumes]
    selected = set(map(identity, objects))
    return objects, [obj for obj in needed if identity(obj) not in selected]


def possible_dependents(kubectl: Kubectl, target: Object, crds: Sequence[Object]) -> Iterator[Object]:
    """Yield the objects that `target` can own. A namespaced object can own only objects in its namespace."""
    if namespace := identity(target)[1]:
        yield from namespace_objects(kubectl, namespace, crds)
        return
    yield from list_all(kubectl, crds, namespaced=False)
    if kind(target) != "Namespace":
        yield from list_all(kubectl, crds, "--all-namespaces", skipped=NUMEROUS)


def namespace_objects(kubectl: Kubectl, namespace: str, crds: Sequence[Object]) -> Iterator[Object]:
    """Yield the Kubernetes objects in a namespace, except Events and resource types that clients cannot create."""
    return list_all(kubectl, crds, f"--namespace={namespace}")


def list_all(
    kubectl: Kubectl, crds: Sequence[Object], *scope: str, namespaced: bool = True, skipped: Sequence[str] = ()
) -> Iterator[Object]:
    stored = {obj["metadata"]["name"]: storage_resource_name(obj) for obj in crds}
    names = resources(kubectl, f"--namespaced={str(namespaced).lower()}", "--verbs=list,create", "--output=name")
    kinds = [stored.get(name, name) for name in names if name not in (*NEVER_READ, *skipped)]
    for begin in range(0, len(kinds), KINDS_PER_COMMAND):
        yield from kubectl.items(",".join(kinds[begin : begin + KINDS_PER_COMMAND]), *scope, WITH_MANAGERS)


@contextmanager
def ignore_unknown_kind() -> Iterator[None]:
    """Ignore kubectl's error for an unknown resource type. A type whose CRD was deleted has no objects."""
    try:
        yield
    except KubectlError as error:
        if "doesn't have a resource type" not in str(error):
            raise


def live_object(kubectl: Kubectl, obj: Object) -> Object | None:
    with ignore_unknown_kind():
        return kubectl.get(*recreation.address(obj))
    return None


def live_objects(kubectl: Kubectl, old: Sequence[Object]) -> Iterator[Object]:
    """Yield the live Kubernetes objects to compare with `old`, the objects from a snapshot.

    Objects are selected by kind and namespace, and CRDs by name. Their owners, the ServiceAccounts of their tokens
    and all PersistentVolumes are included.
    """
    namespaces_by_type: dict[str, set[str]] = {resource({"apiVersion": "v1", "kind": VOLUME}): {""}}
    for obj in {identity(obj): obj for obj in (*related_objects(old), *old)}.values():
        if kind(obj) != DEFINITION:
            namespaces_by_type.setdefault(resource(obj), set()).add(obj["metadata"].get("namespace", ""))
        elif live := live_object(kubectl, obj):
            yield live
    # Refresh kubectl's discovery cache, which may still list deleted CRDs.
    resources(kubectl)
    for name, (namespace, *more) in namespaces_by_type.items():
        with ignore_unknown_kind():
            yield from kubectl.items(name, "--all-namespaces" if more else f"--namespace={namespace}")


def related_objects(old: Sequence[Object]) -> Iterator[Object]:
    """Yield the type and name of each owner, and of the ServiceAccount of each token."""
    for obj in old:
        namespace = identity(obj)[1]
        for owner in obj["metadata"].get("ownerReferences", ()):
            yield {**owner, "metadata": {"namespace": namespace, "name": owner["name"]}}
        if is_token(obj):
            yield {"apiVersion": "v1", "kind": "ServiceAccount", "metadata": {"namespace": namespace, "name": ""}}


def plan(kubectl: Kubectl, old: Sequence[Object], needed: Sequence[Object], *, overwrite: bool) -> Revival:
    """Wait until the deletion has finished, and plan the recovery of the objects that `read` returned.

    Raises:
        NotYetError: The requested object is still being deleted.
    """
    wait_for_deletion(kubectl, old[0])
    deadline, everything = time.monotonic() + DELETION_TIMEOUT_SECONDS, [*old, *needed]
    while True:
        live = {identity(obj): obj for obj in live_objects(kubectl, everything)}
        if time.monotonic() > deadline or not object_recovery.is_deletion_unfinished(old, live):
            break
        time.sleep(1)
    volumes = [obj for obj in live.values() if kind(obj) == VOLUME]
    result = object_recovery.plan(everything, live.values(), volumes)
    changed = object_recovery.changed(old, live.values()) if overwrite else []
    overwritten = tuple(f"{full_title(obj)}: " for obj in changed)
    settled = {*map(identity, needed), *map(identity, changed)}
    return replace(
        result,
        changed=changed,
        left=[line for line in result.left if not line.startswith(overwritten)],
        existing=[obj for obj in result.existing if identity(obj) not in settled],
        unlinked=[obj for obj in result.existing if owner_references.relinked(obj, live) is not None],
        originals=everything,
    )


def wait_for_deletion(kubectl: Kubectl, obj: Object) -> None:
    """If `obj` is terminating in the live cluster, wait until it is gone.

    Call this before recovering objects from a snapshot. A terminating Namespace, for example, would delete them again.

    Raises:
        NotYetError: The deletion did not finish in time.
    """
    deadline = time.monotonic() + DELETION_TIMEOUT_SECONDS
    while (live := live_object(kubectl, obj)) and object_recovery.is_terminating(live):
        if time.monotonic() > deadline:
            conditions = live.get("status", {}).get("conditions") or ()
            messages = [
                condition["message"]
                for condition in conditions
                if condition["status"] == "True" and "Remaining" in condition["type"]
            ]
            blockers = "; ".join(messages or live["metadata"].get("finalizers", ())) or "its grace period"
            raise NotYetError(
                f"{object_recovery.title(obj)} is still being deleted ({blockers}). Try again when the deletion"
                " has finished"
            )
        time.sleep(1)


def write(kubectl: Kubectl, plan: Revival) -> Iterator[str]:
    """Carry out a recovery plan: create and overwrite objects, and then link them to their owners.

    Yield a report line for each object that does not come back unchanged, and continue with the other objects.
    """
    for name in plan.released:
        kubectl("patch", "persistentvolume", name, "--type=merge", '--patch={"spec":{"claimRef":{"uid":null}}}')
    yield from recreation.create_all(kubectl, plan.objects)
    if any(run_in_batches(kubectl, "replace", plan.changed)):
        yield from recreation.overwrite(kubectl, plan.changed)
    if not plan.originals:
        return
    live = {identity(obj): obj for obj in live_objects(kubectl, plan.originals)}
    created, remade = set(map(identity, plan.objects)), set(map(identity, plan.remade))
    for obj in plan.originals:
        if identity(obj) in live and identity(obj) not in remade:
            yield from recreation.restore_metadata(kubectl, obj, live, is_new=identity(obj) in created)


def run_in_batches(kubectl: Kubectl, verb: str, objects: Sequence[Object]) -> Iterator[str]:
    for begin in range(0, len(objects), OBJECTS_PER_COMMAND):
        try:
            kubectl(
                verb,
                "--validate=false",
                "--filename=-",
                stdin=as_json_list(map(dict, objects[begin : begin + OBJECTS_PER_COMMAND])),
            )
        except KubectlError as error:
            yield from (
                line for line in str(error).splitlines() if not any(pattern in line for pattern in IGNORED_ERRORS)
            )
