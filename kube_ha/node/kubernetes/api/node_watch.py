"""The `node-watch` step: keep a copy of all Nodes, so that other steps need not list them.

The copy can be outdated, for example while the local API server is cut off from etcd. A step that is about to destroy
something must therefore confirm its decision with `list_nodes`.
"""

import time
from collections.abc import Iterator, Mapping
from contextlib import suppress
from typing import Any, Final

from kube_ha.node.base.background import PeriodicStep
from kube_ha.node.base.step import Context
from kube_ha.node.kubernetes.api import nodes
from kube_ha.node.kubernetes.api.kubectl import Kubectl, ReadError, local_kubectl

PATH: Final = "/api/v1/nodes"
PAGE_SIZE: Final = 250
"""Number of Nodes per request. It limits the memory that a list needs."""
WATCH_SECONDS: Final = 300
RETRY_SECONDS: Final = 4.0

CONDITIONS: Final = ("Ready", nodes.NETWORK_UNAVAILABLE)


def summary(node: nodes.Node) -> nodes.Node:
    """Return the fields of a Node that the agent reads. They do not change with the kubelet's heartbeats."""
    metadata, status = node["metadata"], node.get("status", {})
    conditions = [
        {field: value for field, value in condition.items() if field != "lastHeartbeatTime"}
        for condition in status.get("conditions", ())
        if condition["type"] in CONDITIONS
    ]
    return {
        "metadata": {
            "name": metadata["name"],
            "labels": metadata.get("labels", {}),
            "creationTimestamp": metadata.get("creationTimestamp"),
        },
        "spec": node.get("spec", {}),
        "status": {
            "addresses": status.get("addresses", ()),
            "conditions": conditions,
            "nodeInfo": {"kubeletVersion": status.get("nodeInfo", {}).get("kubeletVersion", "")},
        },
    }


def pages(kubectl: Kubectl) -> Iterator[Mapping[str, Any]]:
    parameters = {"limit": str(PAGE_SIZE)}
    while True:
        if (page := kubectl.read(PATH, **parameters)) is None:
            raise ReadError(f"the API server returned HTTP 404 for {PATH}")
        yield page
        parameters["continue"] = page["metadata"].get("continue", "")
        if not parameters["continue"]:
            return


def list_nodes(context: Context) -> list[nodes.Node]:
    """Return the summaries of all Nodes, using a quorum read. Raises `ReadError`."""
    return [summary(node) for page in pages(local_kubectl(context)) for node in page["items"] or ()]


def known_nodes(context: Context) -> list[nodes.Node]:
    """Return the summaries of all Nodes from the watch, or from a list while there is no watch. Raises `ReadError`."""
    watched = context.watched_nodes
    return list_nodes(context) if watched is None else list(watched.values())


class NodeWatch(PeriodicStep):
    """Agent step that maintains `context.watched_nodes`. It assigns a new mapping after each relevant change."""

    name = "node-watch"
    pause_seconds = RETRY_SECONDS

    def look(self, context: Context) -> None:
        try:
            # Other steps report an API server that is down.
            with suppress(ReadError):
                follow(context, local_kubectl(context))
        finally:
            context.watched_nodes = None


def follow(context: Context, kubectl: Kubectl) -> None:
    """List the Nodes and then follow their changes, until the API server can no longer provide them all."""
    known: dict[str, nodes.Node] = {}
    for page in pages(kubectl):
        known |= {nodes.name(node): summary(node) for node in page["items"] or ()}
        version = page["metadata"]["resourceVersion"]
    context.watched_nodes = dict(known)
    while True:
        started = time.monotonic()
        for event in kubectl.watch(PATH, version, WATCH_SECONDS):
            kind, node = event["type"], event["object"]
            if kind == "ERROR":
                return
            version = node["metadata"]["resourceVersion"]
            if kind == "DELETED":
                known.pop(nodes.name(node), None)
            elif kind == "BOOKMARK" or known.get(nodes.name(node)) == summary(node):
                continue
            else:
                known[nodes.name(node)] = summary(node)
            context.watched_nodes = dict(known)
        # A watch ends early if the API server stops. The next server may hold restored data, so list again.
        if time.monotonic() - started < WATCH_SECONDS / 2:
            return
