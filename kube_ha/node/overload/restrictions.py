"""Keep the objects with which this node restricts clients.

Each node has its own objects, because nodes differ in their memory and their clients. The objects of a node that is
not Ready are deleted, since its agent could not lift them.
"""

import hashlib
import json
import time
from collections.abc import Sequence
from contextlib import suppress
from typing import Any, Final

from kube_ha.node.addons.object_repair import api_path
from kube_ha.node.base.step import Context
from kube_ha.node.kubernetes.api import nodes
from kube_ha.node.kubernetes.api.kubectl import CACHED, Kubectl

OWNER: Final = "kube-ha/restricted-by"
CONTENT: Final = "kube-ha/content"
SUSPENDED: Final = "run/kube-ha-unprotected"
"""File with which `kube-ha drill-reference` turns the restrictions off. It expires, in case the drill is killed."""
SUSPENDED_SECONDS: Final = 900


def are_enabled(context: Context) -> bool:
    with suppress(FileNotFoundError):
        if time.time() - (context.paths.root / SUSPENDED).stat().st_mtime < SUSPENDED_SECONDS:
            return False
    return context.configuration.overload.protect


def reconcile(context: Context, kubectl: Kubectl, collections: Sequence[str], wanted: Sequence[dict[str, Any]]) -> None:
    """Make `wanted` this node's only objects in the API lists `collections`. Raises `ReadError`."""
    found = {
        f"{collection}/{item['metadata']['name']}": item["metadata"]["labels"]
        for collection in collections
        for item in kubectl.read_items(collection, labelSelector=OWNER, **CACHED)
    }
    own, known = context.machine.name, context.watched_nodes
    for obj in wanted:
        path = api_path(obj)
        labels = {OWNER: own, CONTENT: hashlib.sha256(json.dumps(obj).encode()).hexdigest()[:16]}
        labelled = {**obj, "metadata": {**obj["metadata"], "labels": labels}}
        if path not in found:
            kubectl.write("POST", path.rpartition("/")[0], labelled)
        elif not labels.items() <= found.pop(path).items():
            kubectl.write("PATCH", path, labelled)
    for path, labels in found.items():
        owner = labels[OWNER]
        if owner == own or (known and not nodes.ready(known.get(owner, {}))):
            kubectl.write("DELETE", path, {})
