"""Drains a worker before its machine ends: at every shutdown, and when its cloud says that it will take the machine.

Kubernetes lets a kubelet cordon its own Node and evict its own pods, so this needs no identity of its own. Evictions
respect PodDisruptionBudgets, for as long as there is time. It runs alone: only the standard library.
An Auto Scaling group waits for its word twice: until the Node is Ready, and until it is drained.
"""

import http.client
import json
import signal
import socket
import ssl
import subprocess
import sys
import threading
import time
import urllib.error
import urllib.request
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import Any, Final

CERTIFICATE: Final = "/var/lib/kubelet/pki/kubelet-client-current.pem"
AUTHORITY: Final = "/etc/kubernetes/pki/ca.crt"
CORDONED: Final = Path("/var/lib/kubelet/kube-ha-cordoned")
"""Tells a cordon of ours from an administrator's, which a reboot leaves."""

SHUTDOWN_SECONDS: Final = 90.0
NOTICE_SECONDS: Final = 600.0
"""How long a drain may take: while the system waits, and after a cloud's notice."""
DETACH_SECONDS: Final = 60.0
"""How long the last pods' volumes may take to be detached: a DaemonSet's stay for ever."""
LEAVE_SECONDS: Final = 60.0
"""How long its group may take to begin to wait for a machine that it starts or ends."""
PAUSE_SECONDS: Final = 2.0
LOOK_SECONDS: Final = 5.0
TIMEOUT: Final = 10.0

READY_HOOK: Final = "node-ready"
"""The lifecycle hook that keeps a new machine out of service."""

METADATA: Final = "http://169.254.169.254/latest"
TAKEN: Final = (
    ("meta-data/autoscaling/target-lifecycle-state", "Terminated"),
    ("meta-data/spot/instance-action", "terminate"),
)
"""Entries of EC2's metadata, and what they say of an instance that will end."""

Call = Callable[[str, str, Any], Any]
"""Method, path and body → the API's answer."""


class ApiError(Exception):
    """The API refused; `status` says how."""

    def __init__(self, status: int, message: str) -> None:
        super().__init__(message)
        self.status = status


class Api:
    """The cluster's API with the kubelet's certificate, by a connection for each call: the certificate rotates."""

    def __init__(self, server: str) -> None:
        self._server = server

    def __call__(self, method: str, path: str, body: Any = None) -> Any:
        """Raises:
        ApiError: it refused.
        OSError, http.client.HTTPException: it does not answer.
        """
        tls = ssl.create_default_context(cafile=AUTHORITY)
        tls.load_cert_chain(CERTIFICATE)
        connection = http.client.HTTPSConnection(self._server, timeout=TIMEOUT, context=tls)
        try:
            kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
            connection.request(method, path, json.dumps(body) if body else None, {"Content-Type": kind})
            answer = connection.getresponse()
            content = json.loads(answer.read())
        finally:
            connection.close()
        if answer.status >= http.client.BAD_REQUEST:
            raise ApiError(answer.status, str(content.get("message")))
        return content


def cordon(api: Call, node: str, mark: Path) -> None:
    """Keep new pods away from this node; `mark` remembers that it was not an administrator."""
    if not api("GET", f"/api/v1/nodes/{node}", None)["spec"].get("unschedulable"):
        mark.touch()
        api("PATCH", f"/api/v1/nodes/{node}", {"spec": {"unschedulable": True}})


def uncordon(api: Call, node: str, mark: Path) -> None:
    """Take pods again, where `cordon` ended that."""
    api("PATCH", f"/api/v1/nodes/{node}", {"spec": {"unschedulable": None}})
    mark.unlink()


def remaining(api: Call, node: str) -> list[dict[str, Any]]:
    """Its pods that can go elsewhere: a DaemonSet's and a kubelet's own belong to this node, done ones to nobody."""
    return [
        pod["metadata"]
        for pod in api("GET", f"/api/v1/pods?fieldSelector=spec.nodeName={node}", None)["items"]
        if pod["status"].get("phase") not in ("Succeeded", "Failed")
        and not any(owner["kind"] in ("DaemonSet", "Node") for owner in pod["metadata"].get("ownerReferences", ()))
    ]


def volumes(api: Call, node: str) -> list[str]:
    """The volumes attached to this node. Kubernetes waits for six minutes before it takes one from a machine that ended
    with it, and so does the pod that needs it elsewhere."""
    attached = api("GET", f"/api/v1/nodes/{node}", None).get("status", {}).get("volumesAttached", ())
    return [volume["name"] for volume in attached]


def evict(api: Call, pod: dict[str, Any]) -> str | None:
    """Ask for a pod's end; why it stays for now."""
    name, namespace = pod["name"], pod["namespace"]
    body = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name, "namespace": namespace}}
    try:
        api("POST", f"/api/v1/namespaces/{namespace}/pods/{name}/eviction", body)
    except ApiError as error:
        return None if error.status == http.client.NOT_FOUND else f"{namespace}/{name} stays: {error}"
    return None


def drain(api: Call, node: str, seconds: float, mark: Path = CORDONED) -> bool:
    """Cordon, and evict until no pod is left, nor its volumes; whether that came about within so many seconds. A Node
    that was deleted has none."""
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
        except (ApiError, OSError, ValueError, http.client.HTTPException) as error:
            if isinstance(error, ApiError) and error.status == http.client.NOT_FOUND:
                return True
            problem = f"the API does not answer: {error}"
        if problem and problem != said:
            print(problem, flush=True)
        said = problem
        time.sleep(PAUSE_SECONDS)
    return False


def metadata(path: str) -> str:
    """An entry of EC2's instance metadata; empty if there is none.

    Raises:
        OSError: it does not answer.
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
    """Whether EC2 is about to end this instance."""
    with suppress(OSError):
        return any(word in metadata(path) for path, word in TAKEN)
    return False


def completion(group: str, hook: str) -> list[str]:
    """The command that tells a lifecycle hook not to hold this machine any longer."""
    about = json.loads(metadata("dynamic/instance-identity/document"))
    return [
        *("aws", "--region", about["region"], "autoscaling", "complete-lifecycle-action"),
        *("--auto-scaling-group-name", group, "--lifecycle-hook-name", hook),
        *("--instance-id", about["instanceId"], "--lifecycle-action-result", "CONTINUE"),
    ]


def enter_service(api: Call, node: str, group: str) -> bool:
    """Tell its Auto Scaling group if this machine's Node is Ready; whether the group answered."""
    with suppress(ApiError, OSError, ValueError, http.client.HTTPException, subprocess.TimeoutExpired):
        conditions = api("GET", f"/api/v1/nodes/{node}", None)["status"].get("conditions", ())
        if any((one["type"], one["status"]) == ("Ready", "True") for one in conditions):
            command = completion(group, READY_HOOK)
            told = subprocess.run(command, check=False, capture_output=True, text=True, timeout=LEAVE_SECONDS)
            # No hook holds a group's first machines, nor one that was rebooted.
            if not told.returncode or "ValidationError" in told.stderr:
                return True
            print(f"its group was not told that the Node is Ready: {told.stderr.strip()}", flush=True)
    return False


def let_go(group: str) -> None:
    """Tell its Auto Scaling group that it need not wait any longer. For a spot machine that is taken none does."""
    complete, until = completion(group, group), time.monotonic() + LEAVE_SECONDS
    while subprocess.run(complete, check=False).returncode and time.monotonic() < until:
        time.sleep(PAUSE_SECONDS)


def shutting_down() -> bool:
    """Whether the system ends, not this program alone."""
    asked = subprocess.run(["systemctl", "is-system-running"], check=False, stdout=subprocess.PIPE)
    return asked.stdout.strip() == b"stopping"


def main(server: str, group: str = "") -> None:
    """Wait for the end of this machine, and drain it.

    Args:
        server: host:port of the API.
        group: its Auto Scaling group, whose hook of the same name waits for an answer; empty elsewhere.
    """
    api, node, stopped = Api(server), socket.gethostname().lower(), threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: stopped.set())
    # Twice: a hook that has not begun yet gives the same answer as one that is over.
    reports, due = 2 if group else 0, 0.0
    while not stopped.wait(LOOK_SECONDS):
        if reports and due <= time.monotonic() and enter_service(api, node, group):
            reports, due = reports - 1, time.monotonic() + LEAVE_SECONDS
        if CORDONED.exists():  # the machine was rebooted, and did not end
            with suppress(ApiError, OSError, ValueError, http.client.HTTPException):
                uncordon(api, node, CORDONED)
        if group and taken():
            print("EC2 is about to end this instance: draining", flush=True)
            if Path(CERTIFICATE).exists():
                print("drained" if drain(api, node, NOTICE_SECONDS) else "there was no time for all pods", flush=True)
            let_go(group)
            return
    if Path(CERTIFICATE).exists() and shutting_down():
        drain(api, node, SHUTDOWN_SECONDS)


if __name__ == "__main__":
    main(*sys.argv[1:])
