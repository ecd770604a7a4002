"""A pod without limits that takes a control plane node's memory, processors or disk bandwidth for a bounded time."""

import math
from pathlib import Path
from typing import Any, Final

from kube_ha.drills.clients.api import Api
from kube_ha.drills.errors import DrillError
from kube_ha.drills.tenants.accounts import ACCOUNT, NAMESPACES, TENANT
from kube_ha.node.base.waiting import wait_until
from kube_ha.node.verify import probe_pod

PODS: Final = f"{NAMESPACES}/{TENANT}/pods"
NAME: Final = "greedy"
START_SECONDS: Final = 60

PROGRAM: Final = Path(__file__).with_name("greedy_program.py").read_text(encoding="utf-8")


def manifest(node: dict[str, Any], how: str, seconds: float) -> dict[str, Any]:
    memory_kib = node["status"]["capacity"]["memory"].removesuffix("Ki")
    for suffix, factor in (("Mi", 1 << 10), ("Gi", 1 << 20)):
        if memory_kib.endswith(suffix):
            memory_kib = str(int(memory_kib.removesuffix(suffix)) * factor)
    pod = probe_pod.specification("", node["status"]["nodeInfo"]["architecture"], how, str(seconds), memory_kib)
    (container,) = pod["containers"]
    container["env"] = [entry | {"value": PROGRAM} if entry["name"] == "PROBE" else entry for entry in container["env"]]
    container["volumeMounts"].append({"name": "scratch", "mountPath": "/scratch"})
    pod["volumes"].append({"name": "scratch", "emptyDir": {}})
    pod |= {
        "nodeName": node["metadata"]["name"],
        "serviceAccountName": ACCOUNT,
        "automountServiceAccountToken": False,
        "restartPolicy": "OnFailure",
        # The kubelet ends the pod even if the drill is killed or the API is down.
        "activeDeadlineSeconds": math.ceil(seconds) + 5,
    }
    return {"metadata": {"name": NAME}, "spec": pod}


def start(api: Api, node: str, how: str, seconds: float) -> None:
    """Create the pod, and wait until it has started. Raises `ApiError` or `DrillError`."""
    api.ensure(PODS, manifest(api.call("GET", f"/api/v1/nodes/{node}"), how, seconds))

    def has_started() -> bool:
        containers = api.call("GET", f"{PODS}/{NAME}")["status"].get("containerStatuses", ())
        return any("running" in entry["state"] or "OOMKilled" in str(entry) for entry in containers)

    if not wait_until(has_started, START_SECONDS, 0.5):
        raise DrillError(f"the drill's pod did not start on {node}. Test the node with `kube-ha verify --node {node}`")
