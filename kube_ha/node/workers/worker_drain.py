"""Drain a worker at every shutdown, and when the cloud announces that it will terminate the machine.

A kubelet may cordon its own Node and evict its own pods, so this service uses the kubelet's identity. Evictions respect
PodDisruptionBudgets until the time runs out.

On AWS, this service also completes two lifecycle hooks of the Auto Scaling group: the launch hook when the Node is
Ready, and the termination hook when the Node is drained.
"""

import http.client
import json
import signal
import socket
import subprocess
import threading
import time
import urllib.error
import urllib.request
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import Any, Final

from kube_ha.node.kubernetes.api.errors import ApiError
from kube_ha.node.kubernetes.api.node_client import CERTIFICATE, NodeClient

CORDONED: Final = Path("/var/lib/kubelet/kube-ha-cordoned")
"""Path of a marker file, which this service creates when it cordons the Node.

After a reboot, the service uncordons the Node only if this file exists. An administrator's cordon therefore remains.
"""

SHUTDOWN_SECONDS: Final = 90.0
NOTICE_SECONDS: Final = 600.0
"""Time limit for draining the Node after the cloud has announced that it will terminate the machine."""
DETACH_SECONDS: Final = 60.0
"""Maximum time that a drain waits for volumes to detach after all pods are evicted.

The limit is needed because the volumes of DaemonSet pods are never detached.
"""
LEAVE_SECONDS: Final = 60.0
"""Time that an Auto Scaling group may need to start a lifecycle hook for a launching or terminating machine."""
PAUSE_SECONDS: Final = 2.0
LOOK_SECONDS: Final = 5.0
TIMEOUT: Final = 10.0

READY_HOOK: Final = "node-ready"
"""Name of the Auto Scaling lifecycle hook that keeps a new machine out of service until its Node is Ready."""

METADATA: Final = "http://169.254.169.254/latest"
TAKEN: Final = (
    ("meta-data/autoscaling/target-lifecycle-state", "Terminated"),
    ("meta-data/spot/instance-action", "terminate"),
)
"""Pairs of an EC2 metadata path and a word. If the value at a path contains its word, EC2 is terminating the instance.
"""

Call = Callable[[str, str, Any], Any]
"""Function that takes an HTTP method, a path and a body, and returns the API's response."""


def cordon(api: Call, node: str, mark: Path) -> None:
    """Cordon the node, unless it is already cordoned. The file `mark` records that this service cordoned it."""
    if not api("GET", f"/api/v1/nodes/{node}", None)["spec"].get("unschedulable"):
        mark.touch()
        api("PATCH", f"/api/v1/nodes/{node}", {"spec": {"unschedulable": True}})


def uncordon(api: Call, node: str, mark: Path) -> None:
    api("PATCH", f"/api/v1/nodes/{node}", {"spec": {"unschedulable": None}})
    mark.unlink()


def remaining(api: Call, node: str) -> list[dict[str, Any]]:
    """Return the metadata of the pods to evict. Skip DaemonSet pods, static pods and finished pods."""
    return [
        pod["metadata"]
        for pod in api("GET", f"/api/v1/pods?fieldSelector=spec.nodeName={node}", None)["items"]
        if pod["status"].get("phase") not in ("Succeeded", "Failed")
        and not any(owner["kind"] in ("DaemonSet", "Node") for owner in pod["metadata"].get("ownerReferences", ()))
    ]


def volumes(api: Call, node: str) -> list[str]:
    """Return the names of the volumes attached to the node.

    If a machine terminates with a volume attached, Kubernetes waits six minutes before it detaches the volume. The pod
    that needs the volume on another node waits too.
    """
    attached = api("GET", f"/api/v1/nodes/{node}", None).get("status", {}).get("volumesAttached", ())
    return [volume["name"] for volume in attached]


def evict(api: Call, pod: dict[str, Any]) -> str | None:
    """Request a pod's eviction. Return the reason if the API refuses, otherwise None."""
    name, namespace = pod["name"], pod["namespace"]
    body = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name, "namespace": namespace}}
    try:
        api("POST", f"/api/v1/namespaces/{namespace}/pods/{name}/eviction", body)
    except ApiError as error:
        if error.status is None:
            raise
        return None if error.status == http.client.NOT_FOUND else f"{namespace}/{name} stays: {error}"
    return None


def drain(api: Call, node: str, seconds: float, mark: Path = CORDONED) -> bool:
    """Cordon the node, evict its pods and wait for their volumes to detach.

    Return whether the drain finished within `seconds`. A deleted Node counts as drained.
    """
    until, said = time.monotonic() + seconds, ""
    detached = until
    while time.monotonic() < until:
        try:
            cordon(api, node, mark)
            left = remaining(api, node)
            if not left:
                detached = min(detached, time.monotonic() + DETACH_SECONDS)
                if time.monotonic() >= detached or not volumes(api, node):
                    return True
            stays = [evict(api, pod) for pod in left if "deletionTimestamp" not in pod]
            problem = "; ".join(filter(None, stays))
        except (ApiError, OSError) as error:
            if isinstance(error, ApiError) and error.status == http.client.NOT_FOUND:
                return True
            problem = str(error)
        if problem and problem != said:
            print(problem, flush=True)
        said = problem
        time.sleep(PAUSE_SECONDS)
    return False


def metadata(path: str) -> str:
    """Return an EC2 instance metadata entry, or an empty string if the entry does not exist.

    Raises:
        OSError: The metadata service is unreachable.
    """
    asked = urllib.request.Request(  # noqa: S310 - http
        f"{METADATA}/api/token", method="PUT", headers={"X-aws-ec2-metadata-token-ttl-seconds": "60"}
    )
    with urllib.request.urlopen(asked, timeout=TIMEOUT) as answer:  # noqa: S310 - as above
        headers = {"X-aws-ec2-metadata-token": answer.read().decode()}
    entry = urllib.request.Request(f"{METADATA}/{path}", headers=headers)  # noqa: S310 - as above
    try:
        with urllib.request.urlopen(entry, timeout=TIMEOUT) as answer:  # noqa: S310 - as above
            return str(answer.read().decode())
    except urllib.error.HTTPError as error:
        if error.code == http.client.NOT_FOUND:
            return ""
        raise


def taken() -> bool:
    """Return whether EC2 is about to terminate this instance."""
    with suppress(OSError):
        return any(word in metadata(path) for path, word in TAKEN)
    return False


def completion(group: str, hook: str) -> list[str]:
    """Return the command that completes a lifecycle hook for this machine."""
    about = json.loads(metadata("dynamic/instance-identity/document"))
    return [
        *("aws", "--region", about["region"], "autoscaling", "complete-lifecycle-action"),
        *("--auto-scaling-group-name", group, "--lifecycle-hook-name", hook),
        *("--instance-id", about["instanceId"], "--lifecycle-action-result", "CONTINUE"),
    ]


def enter_service(api: Call, node: str, group: str) -> bool:
    """Complete the Auto Scaling group's launch lifecycle hook if the Node is Ready and has its pod route.

    Return True if the hook was completed, or if the group has no active hook for this machine.
    """
    with suppress(ApiError, OSError, ValueError, http.client.HTTPException, subprocess.TimeoutExpired):
        conditions = api("GET", f"/api/v1/nodes/{node}", None)["status"].get("conditions", ())
        active = {condition["type"] for condition in conditions if condition["status"] == "True"}
        if "Ready" in active and "NetworkUnavailable" not in active:
            command = completion(group, READY_HOOK)
            told = subprocess.run(command, check=False, capture_output=True, text=True, timeout=LEAVE_SECONDS)
            # No hook is active for a group's first machines or for a rebooted machine.
            if not told.returncode or "ValidationError" in told.stderr:
                return True
            print(f"its group was not told that the Node is Ready: {told.stderr.strip()}", flush=True)
    return False


def let_go(group: str) -> None:
    """Complete the Auto Scaling group's termination lifecycle hook, so that the group can terminate this machine.

    The hook may not have started yet, so failures are retried. The retries end after `LEAVE_SECONDS`, because the hook
    never starts for an interrupted spot instance.
    """
    complete, until = completion(group, group), time.monotonic() + LEAVE_SECONDS
    while subprocess.run(complete, check=False).returncode and time.monotonic() < until:
        time.sleep(PAUSE_SECONDS)


def shutting_down() -> bool:
    """Return whether the whole system is shutting down, and not only this service."""
    asked = subprocess.run(["systemctl", "is-system-running"], check=False, stdout=subprocess.PIPE)
    return asked.stdout.strip() == b"stopping"


def main(server: str, group: str = "", node: str = "") -> None:
    """Wait until this machine shuts down or is terminated, then drain it.

    Args:
        server: The API server's host:port.
        group: The Auto Scaling group, whose termination hook has the same name. Empty on other platforms.
        node: The Node's name. Default: the hostname.
    """
    api, node, stopped = NodeClient(server), node or socket.gethostname().lower(), threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: stopped.set())
    # Report twice, because a hook that has not started returns the same error as a hook that has finished.
    reports, due = 2 if group else 0, 0.0
    while not stopped.wait(LOOK_SECONDS):
        if reports and due <= time.monotonic() and enter_service(api, node, group):
            reports, due = reports - 1, time.monotonic() + LEAVE_SECONDS
        if CORDONED.exists():  # The machine was rebooted, not terminated.
            with suppress(ApiError, OSError):
                uncordon(api, node, CORDONED)
        if group and taken():
            print("EC2 is about to end this instance: draining", flush=True)
            if Path(CERTIFICATE).exists():
                print("drained" if drain(api, node, NOTICE_SECONDS) else "there was no time for all pods", flush=True)
            let_go(group)
            return
    if Path(CERTIFICATE).exists() and shutting_down():
        drain(api, node, SHUTDOWN_SECONDS)
