"""Create, read and delete a drill's test ConfigMaps.

A register is a ConfigMap that clients read and overwrite, to check linearizability. A journal entry is a ConfigMap that
is created once, to check for lost writes.
"""

import http.client
import time
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from typing import Any, Final

from kube_ha.drills.clients import probe
from kube_ha.drills.clients.api import Api
from kube_ha.drills.clients.record import Connection, Operation, Outcome, Record
from kube_ha.drills.cluster import API_PORT, Cluster, UnhealthyError, UnreadyError
from kube_ha.node.base.waiting import retry_call
from kube_ha.node.kubernetes.api.errors import ApiError

CONFIGMAPS: Final = f"/api/v1/namespaces/{probe.NAMESPACE}/configmaps"
REGISTER: Final = "register"
"""Value of the `kube-ha.dev/drill` label on the ConfigMaps for the linearizability check."""
PARTS: Final = (REGISTER, *map(probe.journal_label, range(probe.JOURNALS)))
FORBIDDEN: Final = frozenset({http.client.UNAUTHORIZED, http.client.FORBIDDEN})
RETRY_SECONDS: Final = 0.5
READ_SECONDS: Final = 60.0
REQUEST_SECONDS: Final = 60.0
"""Timeout for one request that deletes a set of test ConfigMaps. It equals the API server's own request timeout.

The request is slow, because the API server deletes the ConfigMaps one at a time.
"""
CLEAR_SECONDS: Final = 300.0
"""Time limit for deleting the test ConfigMaps, including retries.

On a busy host, deleting thousands of ConfigMaps takes several requests.
"""


def prepare(api: Api) -> None:
    """Prepare the drill's namespace for a new run.

    Create the namespace and delete old test ConfigMaps. Then create empty ConfigMaps for the linearizability check.

    Raises:
        UnreadyError: The credentials lack permission.
        UnhealthyError: A request failed for another reason.
    """
    try:
        api.ensure("/api/v1/namespaces", {"metadata": {"name": probe.NAMESPACE}})
        clear(api)
        for number in range(probe.REGISTERS):
            metadata = {"name": probe.register_name(number), "labels": {probe.LABEL: REGISTER}}
            api.call("POST", CONFIGMAPS, {"metadata": metadata})
    except ApiError as error:
        error_type = UnreadyError if error.status in FORBIDDEN else UnhealthyError
        raise error_type(f"cannot write the drill's ConfigMaps in namespace {probe.NAMESPACE}: {error}") from error


def clear(api: Api) -> None:
    with ThreadPoolExecutor(max_workers=len(PARTS)) as pool:
        list(pool.map(partial(_clear, api), PARTS))


def _clear(api: Api, part: str) -> None:
    delete = partial(api.call, "DELETE", f"{CONFIGMAPS}?labelSelector={probe.LABEL}%3D{part}", timeout=REQUEST_SECONDS)
    retry_call(delete, ApiError, lambda error: error.retriable, CLEAR_SECONDS, RETRY_SECONDS)


def final_reads(cluster: Cluster) -> Sequence[Record]:
    """Read the final value of each shared test ConfigMap from every API server, for the linearizability check.

    Raises:
        ApiError: An API server did not respond within a minute.
    """
    reads = []
    for master in cluster.with_role("master"):
        api = Api(cluster.access, host=master.address, port=API_PORT)
        for number in range(probe.REGISTERS):
            key, begin = probe.register_name(number), time.monotonic()
            value = probe.register_value(_get_with_retries(api, f"{CONFIGMAPS}/{key}"))
            request_type = (Connection.NEW, Operation.READ)
            end = time.monotonic()
            reads.append(
                Record(master.name, *request_type, key, value, begin, begin, end, Outcome.ACKNOWLEDGED, "final")
            )
    return reads


def _get_with_retries(api: Api, path: str) -> Any:
    deadline = time.monotonic() + READ_SECONDS
    while True:
        try:
            return api.call("GET", path)
        except ApiError as error:
            if error.status == http.client.NOT_FOUND:
                # Treat a lost register as never written. The linearizability check then reports the loss.
                return {}
            if time.monotonic() > deadline:
                raise
        time.sleep(0.5)
