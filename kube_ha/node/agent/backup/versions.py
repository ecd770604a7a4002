"""How an object changed, version by version: read by a throwaway API server, since most are stored as protobuf."""

import json
from itertools import pairwise
from typing import Any

from kube_ha.node.agent.backup import discovery
from kube_ha.node.agent.backup.state import state
from kube_ha.node.agent.backup.throwaway import Kit, opened
from kube_ha.node.agent.base.kubectl import Kubectl
from kube_ha.node.agent.step import Context, NotYetError
from kube_ha.node.etcd.snapshots import Request, Response
from kube_ha.node.kubernetes.differences import differences


def versions(context: Context, request: Request, kit: Kit) -> Response:
    """The diff from each requested revision to the next, as text. Values of Secrets stay here."""
    kind, _, name = request.object.partition("/")
    snapshot = str(request.snapshot)
    with state(context, snapshot, request.revision) as path, opened(kit, path, path.parent) as kubectl:
        place = where(kubectl, kind, request.namespace)
        found = [at(kubectl, place, name, revision) for revision in request.revisions]
    pairs = pairwise(found)
    return Response(
        id=request.id, snapshot=snapshot, report=tuple("\n".join(differences(old, new)) for old, new in pairs)
    )


def where(kubectl: Kubectl, kind: str, namespace: str) -> str:
    """The path of a kind's list; `kind` is such as deployments, or carts.example.com."""
    resource, _, group = kind.partition(".")
    if group:
        discovery.definitions(kubectl)
    for line in discovery.resources(kubectl, "--no-headers", *([f"--api-group={group}"] if group else [])):
        first, *_, version, _, _ = line.split()
        if first == resource:
            root = "/apis" if "/" in version else "/api"
            return "/".join((root, version, *(("namespaces", namespace) if namespace else ()), resource))
    raise NotYetError(f"{kind}: the cluster had no such kind then")


def at(kubectl: Kubectl, place: str, name: str, revision: int) -> dict[str, Any] | None:
    """The object at a revision; None where it did not exist."""
    which = f"fieldSelector=metadata.name%3D{name}&resourceVersion={revision}&resourceVersionMatch=Exact"
    listed = json.loads(kubectl("get", f"--raw={place}?{which}"))
    items = listed.get("items") or ()
    return {**items[0], "kind": listed["kind"].removesuffix("List")} if items else None
