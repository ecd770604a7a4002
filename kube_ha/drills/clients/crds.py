"""A drill fault that creates many CustomResourceDefinitions (CRDs) at once, like the installer of an operator.

This puts load on the control plane, because each API server opens a watch for every CRD. When its etcd connections
close, the API server must list all watched resources again.
"""

import time
from functools import partial
from typing import Any, Final

from kube_ha.drills.clients.api import Api
from kube_ha.node.base.waiting import retry_call
from kube_ha.node.kubernetes.api.errors import ApiError

COLLECTION: Final = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
LABEL: Final = "kube-ha.dev/drill"
DRILL_CRDS: Final = f"{COLLECTION}?labelSelector={LABEL}"
GROUPS: Final = 40

REQUEST_SECONDS: Final = 60.0
"""Time limit for one request that creates or deletes CRDs. The limit is long, because slow responses are expected."""
DELETE_SECONDS: Final = 900.0
"""Longest time to wait for progress while deleting the drill's CRDs.

The whole deletion can take longer on an overloaded cluster.
"""
RETRY_SECONDS: Final = 2.0


def create_crds(api: Api, count: int) -> None:
    """Create `count` test CRDs, one at a time, with retries.

    Raises:
        ApiError: A CRD was rejected or was not created within a minute.
    """
    for number in range(count):
        create = partial(api.ensure, COLLECTION, definition(number))
        retry_call(create, ApiError, lambda error: error.retriable, REQUEST_SECONDS, pause=0)


def definition(number: int) -> dict[str, Any]:
    group = f"group{number % GROUPS}.drill.kube-ha.dev"
    plural, kind = f"things{number}", f"Thing{number}"
    schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
    return {
        "apiVersion": "apiextensions.k8s.io/v1",
        "kind": "CustomResourceDefinition",
        "metadata": {"name": f"{plural}.{group}", "labels": {LABEL: "definitions"}},
        "spec": {
            "group": group,
            "scope": "Namespaced",
            "names": {"plural": plural, "singular": kind.lower(), "kind": kind},
            "versions": [{"name": "v1", "served": True, "storage": True, "schema": schema}],
        },
    }


def delete_crds(api: Api) -> None:
    """Delete all CRDs that drills created, and wait until they are gone.

    Raises:
        ApiError: The API rejected a request, or deletion made no progress for 15 minutes.
    """
    first, deadline = "", time.monotonic() + DELETE_SECONDS
    while True:
        try:
            if not (remaining := api.call("GET", f"{DRILL_CRDS}&limit=1")["items"]):
                return
            if (name := remaining[0]["metadata"]["name"]) != first:
                first, deadline = name, time.monotonic() + DELETE_SECONDS
            api.call("DELETE", DRILL_CRDS, timeout=REQUEST_SECONDS)
        except ApiError as error:
            if not error.retriable or time.monotonic() > deadline:
                raise
        if time.monotonic() > deadline:
            raise ApiError(
                "cannot clean up after the drill: deleting its CustomResourceDefinitions made no progress"
                f" for {DELETE_SECONDS:g} s. List them with `kubectl get crds -l {LABEL}`"
            )
        time.sleep(RETRY_SECONDS)
