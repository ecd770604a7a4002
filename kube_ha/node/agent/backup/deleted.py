"""Reads objects from an earlier state of the cluster and writes them to the live cluster."""

import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from itertools import groupby
from typing import Final

from kube_ha.node.agent.backup.discovery import definitions, resources, storage_resource_name, wait_until_served
from kube_ha.node.agent.base.kubectl import Kubectl, KubectlError, as_json_list
from kube_ha.node.agent.step import NotYetError
from kube_ha.node.etcd.snapshots import Request
from kube_ha.node.kubernetes import object_recovery
from kube_ha.node.kubernetes.object_recovery import DEFINITION, VOLUME, Object, Revival, kind

OBJECTS_PER_COMMAND: Final = 100
KINDS_PER_COMMAND: Final = 20
DELETION_TIMEOUT_SECONDS: Final = 60.0
"""Seconds to wait for Kubernetes to finish deleting an object. Only then can the object be recovered from a snapshot.

The value is twice a pod's default grace period.
"""
IGNORED_ERRORS: Final = ("(AlreadyExists)", "Warning: ")


def read(kubectl: Kubectl, request: Request) -> tuple[list[Object], list[Object]]:
    """Read the Kubernetes objects that the user wants to recover, and return two lists.

    The first list has the requested object. For a Namespace or a CRD, it also has all objects that belong to it. The
    second list has their dependencies: CRDs and retained PersistentVolumes.
    """
    crds = definitions(kubectl)
    scope = [f"--namespace={request.namespace}"] if request.namespace else []
    target = kubectl.get(request.object or f"namespace/{request.namespace}", *scope)
    if target is None:
        return [], []
    objects: list[Object] = [target]
    if kind(target) == DEFINITION:
        objects += kubectl.items(storage_resource_name(target), *(scope or ["--all-namespaces"]))
    elif kind(target) == "Namespace":
        objects += namespace_objects(kubectl, target["metadata"]["name"], crds)
    kinds, volumes = (
        {(object_recovery.group(obj), obj["kind"]) for obj in objects},
        set(map(object_recovery.volume_of, objects)),
    )
    used = [obj for obj in crds if (obj["spec"]["group"], obj["spec"]["names"]["kind"]) in kinds]
    needed: list[Object] = [
        definition for obj in used if (definition := kubectl.get(DEFINITION, obj["metadata"]["name"]))
    ]
    retained = filter(object_recovery.is_retained, kubectl.items("persistentvolumes"))
    needed += [obj for obj in retained if obj["metadata"]["name"] in volumes]
    return objects, [obj for obj in needed if object_recovery.identity(obj) != object_recovery.identity(target)]


def namespace_objects(kubectl: Kubectl, namespace: str, crds: Sequence[Object]) -> Iterator[Object]:
    """Yield the Kubernetes objects in a namespace, except Events and resource types that clients cannot create."""
    stored = {obj["metadata"]["name"]: storage_resource_name(obj) for obj in crds}
    resource_names = resources(kubectl, "--namespaced", "--verbs=list,create", "--output=name")
    kinds = [stored.get(name, name) for name in resource_names if name not in ("events", "events.events.k8s.io")]
    for begin in range(0, len(kinds), KINDS_PER_COMMAND):
        yield from kubectl.items(",".join(kinds[begin : begin + KINDS_PER_COMMAND]), f"--namespace={namespace}")


def resource(obj: Object) -> str:
    """Return the object's type in kubectl's `Kind.version.group` format."""
    return f"{obj['kind']}.{obj['apiVersion'].rpartition('/')[2]}.{object_recovery.group(obj)}"


@contextmanager
def ignore_unknown_kind() -> Iterator[None]:
    """Ignore kubectl's error for an unknown resource type. A type whose CRD was deleted has no objects."""
    try:
        yield
    except KubectlError as error:
        if "doesn't have a resource type" not in str(error):
            raise


def live_object(kubectl: Kubectl, obj: Object) -> Object | None:
    _, namespace, name = object_recovery.identity(obj)
    with ignore_unknown_kind():
        return kubectl.get(f"{resource(obj)}/{name}", f"--namespace={namespace}")
    return None


def live_objects(kubectl: Kubectl, old: Sequence[Object]) -> Iterator[Object]:
    """Yield the live Kubernetes objects to compare with `old`, the objects from a snapshot.

    Objects are selected by kind and namespace, and CRDs by name. All PersistentVolumes are included.
    """
    namespaces_by_type: dict[str, set[str]] = {resource({"apiVersion": "v1", "kind": VOLUME}): {""}}
    for obj in old:
        if kind(obj) != DEFINITION:
            namespaces_by_type.setdefault(resource(obj), set()).add(obj["metadata"].get("namespace", ""))
        elif live := live_object(kubectl, obj):
            yield live
    # Refresh kubectl's discovery cache, which may still list deleted CRDs.
    resources(kubectl)
    for name, (namespace, *more) in namespaces_by_type.items():
        with ignore_unknown_kind():
            yield from kubectl.items(name, "--all-namespaces" if more else f"--namespace={namespace}")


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
    """Carry out a recovery plan: create the missing objects and overwrite the changed objects.

    If the API server rejects an object, yield the error message and continue with the other objects.
    """
    for name in plan.released:
        kubectl("patch", "persistentvolume", name, "--type=merge", '--patch={"spec":{"claimRef":{"uid":null}}}')
    for name, group in groupby(plan.objects, key=kind):
        batch = list(group)
        yield from run_in_batches(kubectl, "create", batch)
        if name == DEFINITION:
            wait_until_served(kubectl, batch)
        if name == "ServiceAccount":
            # Kubernetes creates the default ServiceAccount itself, without its pull secrets and annotations.
            yield from run_in_batches(
                kubectl, "replace", [obj for obj in batch if obj["metadata"]["name"] == "default"]
            )
    yield from run_in_batches(kubectl, "replace", plan.changed)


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
