"""Reads objects from an earlier state of the cluster, and writes them into the live one."""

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
"""Objects of one command."""
KINDS_TOGETHER: Final = 20
ENDING_SECONDS: Final = 60.0
"""How long a deletion that is under way is waited for: pods have 30 s to end."""
HARMLESS: Final = ("(AlreadyExists)", "Warning: ")


def read(kubectl: Kubectl, request: Request) -> tuple[list[Object], list[Object]]:
    """The requested objects, those deleted with them, and the definitions and volumes that these need."""
    defined = definitions(kubectl)
    scope = [f"--namespace={request.namespace}"] if request.namespace else []
    first = kubectl.get(request.object or f"namespace/{request.namespace}", *scope)
    if first is None:
        return [], []
    found: list[Object] = [first]
    if kind(first) == DEFINITION:
        found += kubectl.items(as_stored(first), *(scope or ["--all-namespaces"]))
    elif kind(first) == "Namespace":
        found += content(kubectl, first["metadata"]["name"], defined)
    kinds, volumes = {(revival.group(one), one["kind"]) for one in found}, set(map(revival.volume_of, found))
    used = [one for one in defined if (one["spec"]["group"], one["spec"]["names"]["kind"]) in kinds]
    needed: list[Object] = [whole for one in used if (whole := kubectl.get(DEFINITION, one["metadata"]["name"]))]
    retained = filter(revival.is_retained, kubectl.items("persistentvolumes"))
    needed += [one for one in retained if one["metadata"]["name"] in volumes]
    return found, [one for one in needed if revival.identity(one) != revival.identity(first)]


def content(kubectl: Kubectl, namespace: str, defined: Sequence[Object]) -> Iterator[Object]:
    """The objects of a namespace that can be created."""
    stored = {one["metadata"]["name"]: as_stored(one) for one in defined}
    known = resources(kubectl, "--namespaced", "--verbs=list,create", "--output=name")
    kinds = [stored.get(name, name) for name in known if name not in ("events", "events.events.k8s.io")]
    for begin in range(0, len(kinds), KINDS_TOGETHER):
        yield from kubectl.items(",".join(kinds[begin : begin + KINDS_TOGETHER]), f"--namespace={namespace}")


def resource(one: Object) -> str:
    """Its kind as kubectl takes it."""
    return f"{one['kind']}.{one['apiVersion'].rpartition('/')[2]}.{revival.group(one)}"


@contextmanager
def unless_kind_is_gone() -> Iterator[None]:
    """A kind whose definition was deleted has no objects."""
    try:
        yield
    except KubectlError as error:
        if "doesn't have a resource type" not in str(error):
            raise


def counterpart(kubectl: Kubectl, one: Object) -> Object | None:
    """The live object of its kind and name."""
    _, namespace, name = revival.identity(one)
    with unless_kind_is_gone():
        return kubectl.get(f"{resource(one)}/{name}", f"--namespace={namespace}")
    return None


def counterparts(kubectl: Kubectl, old: Sequence[Object]) -> Iterator[Object]:
    """The live objects of their kinds and namespaces, and all volumes; of definitions only their own."""
    places: dict[str, set[str]] = {resource({"apiVersion": "v1", "kind": VOLUME}): {""}}
    for one in old:
        if kind(one) != DEFINITION:
            places.setdefault(resource(one), set()).add(one["metadata"].get("namespace", ""))
        elif now := counterpart(kubectl, one):
            yield now
    # kubectl remembers kinds whose definition is gone.
    resources(kubectl)
    for name, (namespace, *more) in places.items():
        with unless_kind_is_gone():
            yield from kubectl.items(name, "--all-namespaces" if more else f"--namespace={namespace}")


def await_end(kubectl: Kubectl, one: Object) -> None:
    """Until it is no longer being deleted: what came back meanwhile would go with it. Raises `NotYetError`."""
    deadline = time.monotonic() + ENDING_SECONDS
    while (now := counterpart(kubectl, one)) and revival.is_ending(now):
        if time.monotonic() > deadline:
            conditions = now.get("status", {}).get("conditions") or ()
            said = [each["message"] for each in conditions if each["status"] == "True" and "Remaining" in each["type"]]
            holds = "; ".join(said or now["metadata"].get("finalizers", ())) or "its grace period"
            raise NotYetError(f"{revival.title(one)} is still being deleted ({holds}): try again when it is gone")
        time.sleep(1)


def write(kubectl: Kubectl, found: Revival) -> Iterator[str]:
    """Create what is missing, overwrite what is to be, and go on where something is refused; the refusals."""
    for name in found.released:
        kubectl("patch", "persistentvolume", name, "--type=merge", '--patch={"spec":{"claimRef":{"uid":null}}}')
    for name, together in groupby(found.objects, key=kind):
        some = list(together)
        yield from refusals(kubectl, "create", some)
        if name == DEFINITION:
            await_served(kubectl, some)
        if name == "ServiceAccount":
            # A new namespace gets this one by itself, without its pull secrets and annotations.
            yield from refusals(kubectl, "replace", [one for one in some if one["metadata"]["name"] == "default"])
    yield from refusals(kubectl, "replace", found.changed)


def refusals(kubectl: Kubectl, verb: str, objects: Sequence[Object]) -> Iterator[str]:
    """Do it to all; what the API server says against it."""
    for begin in range(0, len(objects), TOGETHER):
        try:
            kubectl(
                verb, "--validate=false", "--filename=-", stdin=listed(map(dict, objects[begin : begin + TOGETHER]))
            )
        except KubectlError as error:
            yield from (line for line in str(error).splitlines() if not any(words in line for words in HARMLESS))
