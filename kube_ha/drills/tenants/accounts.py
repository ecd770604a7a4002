"""Create and delete the namespaces and ServiceAccounts of a drill's tenant and bystander."""

import http.client
from contextlib import suppress
from functools import partial
from typing import Any, Final

from kube_ha.drills.clients.api import Api
from kube_ha.node.base.waiting import retry_call, wait_until
from kube_ha.node.kubernetes.api.errors import ApiError

TENANT: Final = "kube-ha-drill-tenant"
BYSTANDER: Final = "kube-ha-drill-bystander"
ACCOUNT: Final = "client"
NAMESPACES: Final = "/api/v1/namespaces"
RBAC: Final = "rbac.authorization.k8s.io"
DELETE_SECONDS: Final = 600.0


def create(api: Api, namespace: str, *, privileged: bool = False) -> str:
    """Create a namespace with a ServiceAccount that has the role `edit`, and return its token. Raises `ApiError`."""
    labels = {"pod-security.kubernetes.io/enforce": "privileged"} if privileged else {}
    api.ensure(NAMESPACES, {"metadata": {"name": namespace, "labels": labels}})
    accounts, metadata = f"{NAMESPACES}/{namespace}/serviceaccounts", {"metadata": {"name": ACCOUNT}}
    api.ensure(accounts, metadata)
    binding = {
        "roleRef": {"apiGroup": RBAC, "kind": "ClusterRole", "name": "edit"},
        "subjects": [{"kind": "ServiceAccount", "name": ACCOUNT, "namespace": namespace}],
    }
    api.ensure(f"/apis/{RBAC}/v1/namespaces/{namespace}/rolebindings", metadata | binding)
    return str(
        api.call("POST", f"{accounts}/{ACCOUNT}/token", {"spec": {"expirationSeconds": 3600}})["status"]["token"]
    )


def config_maps(namespace: str) -> str:
    return f"{NAMESPACES}/{namespace}/configmaps"


def config_map(content: str) -> dict[str, Any]:
    return {"metadata": {"generateName": "drill-"}, "data": {"content": content}}


def remove(api: Api) -> None:
    """Delete both namespaces, and wait until they are gone. Raises `ApiError`."""

    def exists(namespace: str) -> bool:
        try:
            if "deletionTimestamp" not in api.call("GET", f"{NAMESPACES}/{namespace}")["metadata"]:
                api.call("DELETE", f"{NAMESPACES}/{namespace}")
        except ApiError as error:
            if error.status not in (http.client.NOT_FOUND, http.client.CONFLICT):
                raise
            return error.status == http.client.CONFLICT
        return True

    def is_gone() -> bool:
        with suppress(ApiError):
            return not [name for name in (TENANT, BYSTANDER) if exists(name)]
        return False

    for name in (TENANT, BYSTANDER):
        retry_call(partial(exists, name), ApiError, lambda error: error.retriable, 30, pause=1)
    if not wait_until(is_gone, DELETE_SECONDS, 2):
        raise ApiError(f"cannot clean up after the drill. Run `kubectl delete namespace {TENANT} {BYSTANDER}`")
