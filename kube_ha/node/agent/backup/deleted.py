"""Reads objects from an earlier state of the cluster and writes them to the live cluster."""

import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from itertools import groupby
from typing import Final

from kube_ha.node.agent.backup.discovery import as_stored, await_served, definitions, resources
from kube_ha.node.agent.base.kubectl import Kubectl, KubectlError, listed
from kube_ha.node.agent.step import NotYetError
from kube_ha.node.etcd.snapshots import Request
from kube_ha.node.kubernetes import revival
from kube_ha.node.kubernetes.revival import DEFINITION, VOLUME, Object, Revival, kind

TOGETHER: Final = 100
KINDS_TOGETHER: Final = 20
ENDING_SECONDS: Final = 60.0
"""How long to wait for a deletion in progress. Pods have a default grace period of 30 s."""
HARMLESS: Final = ("(AlreadyExists)", "Warning: ")


def read(kubectl: Kubectl, request: Request) -> tuple[list[Object], list[Object]]:
    """Return two lists: the requested object with its contents, and the CRDs and volumes that these objects need."""
    crds = definitions(kubectl)
    scope = [f"--namespace={request.namespace}"] if request.namespace else []
    target = kubectl.get(request.object or f"namespace/{request.namespace}", *scope)
    if target is None:
        return [], []
    objects: list[Object] = [target]
    if kind(target) == DEFINITION:
        objects += kubectl.items(as_stored(target), *(scope or ["--all-namespaces"]))
    elif kind(target) == "Namespace":
        objects += content(kubectl, target["metadata"]["name"], crds)
    kinds, volumes = {(revival.group(obj), obj["kind"]) for obj in objects}, set(map(revival.volume_of, objects))
    used = [obj for obj in crds if (obj["spec"]["group"], obj["spec"]["names"]["kind"]) in kinds]
    needed: list[Object] = [
        definition for obj in used if (definition := kubectl.get(DEFINITION, obj["metadata"]["name"]))
    ]
    retained = filter(revival.is_retained, kubectl.items("persistentvolumes"))
    needed += [obj for obj in retained if obj["metadata"]["name"] in volumes]
    return objects, [obj for obj in needed if revival.identity(obj) != revival.identity(target)]


def content(kubectl: Kubectl, namespace: str, defined: Sequence[Object]) -> Iterator[Object]:
    """Yield the objects in a namespace that can be recreated."""
    stored = {obj["metadata"]["name"]: as_stored(obj) for obj in defined}
    resource_names = resources(kubectl, "--namespaced", "--verbs=list,create", "--output=name")
    kinds = [stored.get(name, name) for name in resource_names if name not in ("events", "events.events.k8s.io")]
    for begin in range(0, len(kinds), KINDS_TOGETHER):
        yield from kubectl.items(",".join(kinds[begin : begin + KINDS_TOGETHER]), f"--namespace={namespace}")


def resource(one: Object) -> str:
    """Return the object's type in kubectl's `Kind.version.group` format."""
    return f"{one['kind']}.{one['apiVersion'].rpartition('/')[2]}.{revival.group(one)}"


@contextmanager
def unless_kind_is_gone() -> Iterator[None]:
    """Ignore kubectl's error for an unknown resource type. A type whose CRD was deleted has no objects."""
    try:
        yield
    except KubectlError as error:
        if "doesn't have a resource type" not in str(error):
            raise


def counterpart(kubectl: Kubectl, one: Object) -> Object | None:
    _, namespace, name = revival.identity(one)
    with unless_kind_is_gone():
        return kubectl.get(f"{resource(one)}/{name}", f"--namespace={namespace}")
    return None


def counterparts(kubectl: Kubectl, old: Sequence[Object]) -> Iterator[Object]:
    """Yield live objects with the same kinds and namespaces as `old`, plus all volumes. CRDs are matched by name."""
    namespaces_by_type: dict[str, set[str]] = {resource({"apiVersion": "v1", "kind": VOLUME}): {""}}
    for obj in old:
        if kind(obj) != DEFINITION:
            namespaces_by_type.setdefault(resource(obj), set()).add(obj["metadata"].get("namespace", ""))
        elif live := counterpart(kubectl, obj):
            yield live
    # Refresh kubectl's discovery cache, which may still list deleted CRDs.
    resources(kubectl)
    for name, (namespace, *more) in namespaces_by_type.items():
        with unless_kind_is_gone():
            yield from kubectl.items(name, "--all-namespaces" if more else f"--namespace={namespace}")


def await_end(kubectl: Kubectl, one: Object) -> None:
    """Wait until the object's deletion finishes. Objects restored before then would be deleted with it.

    Raises:
        NotYetError: The deletion did not finish in time.
    """
    deadline = time.monotonic() + ENDING_SECONDS
    while (live := counterpart(kubectl, one)) and revival.is_ending(live):
        if time.monotonic() > deadline:
            conditions = live.get("status", {}).get("conditions") or ()
            messages = [
                condition["message"]
                for condition in conditions
                if condition["status"] == "True" and "Remaining" in condition["type"]
            ]
            blockers = "; ".join(messages or live["metadata"].get("finalizers", ())) or "its grace period"
            raise NotYetError(
                f"{revival.title(one)} is still being deleted ({blockers}). Try again when the deletion has finished"
            )
        time.sleep(1)


def write(kubectl: Kubectl, found: Revival) -> Iterator[str]:
    """Create missing objects and overwrite changed objects. Yield the API server's errors and continue."""
    for name in found.released:
        kubectl("patch", "persistentvolume", name, "--type=merge", '--patch={"spec":{"claimRef":{"uid":null}}}')
    for name, group in groupby(found.objects, key=kind):
        batch = list(group)
        yield from refusals(kubectl, "create", batch)
        if name == DEFINITION:
            await_served(kubectl, batch)
        if name == "ServiceAccount":
            # Kubernetes creates the default ServiceAccount itself, without its pull secrets and annotations.
            yield from refusals(kubectl, "replace", [obj for obj in batch if obj["metadata"]["name"] == "default"])
    yield from refusals(kubectl, "replace", found.changed)


def refusals(kubectl: Kubectl, verb: str, objects: Sequence[Object]) -> Iterator[str]:
    """Run `kubectl <verb>` on the objects in batches, and yield the error lines."""
    for begin in range(0, len(objects), TOGETHER):
        try:
            kubectl(
                verb, "--validate=false", "--filename=-", stdin=listed(map(dict, objects[begin : begin + TOGETHER]))
            )
        except KubectlError as error:
            yield from (line for line in str(error).splitlines() if not any(pattern in line for pattern in HARMLESS))
