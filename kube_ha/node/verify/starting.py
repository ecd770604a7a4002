"""Explain why a test pod is not running. This module does no I/O."""

import re
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Final

from kube_ha.node.kubernetes.api.objects import Object, conditions, is_terminating
from kube_ha.node.verify import results
from kube_ha.node.verify.objects import LABEL
from kube_ha.node.verify.probe_pod import pull_policy
from kube_ha.node.verify.results import Advice, Check, Outcome, Result

DENIED: Final = re.compile(
    r"denied (the )?request|violates PodSecurity|(exceeded|failed) quota|image policy webhook backend denied"
    r"|node label selector conflicts|namespace whitelist|pod tolerations \(possibly merged"
)
"""Words with which admission control reports a decision. A webhook that does not answer has other words."""
PULL_FAILURES: Final = ("ErrImagePull", "ImagePullBackOff")
MAX_QUOTE: Final = 400
SANDBOX_FAILURES: Final = ("FailedCreatePodSandBox", "FailedCreatePodContainer")
"""Reasons of the Events with which a kubelet reports that it cannot create a pod's sandbox or cgroup."""
TEMPORARY: Final = re.compile(r"network|image|deadline|time(d )?out|cancel|reserve|unavailable", re.IGNORECASE)
"""Words of the failures that a slow node, a registry or a starting network plugin can cause."""
REPEAT_PERIOD: Final = timedelta(seconds=10)
"""Time for which any other failure must repeat. This is the kubelet's shortest pause after a failed start."""


@dataclass(frozen=True)
class Obstacle:
    text: str
    advice: Advice | None = None
    is_deliberate: bool = False
    """Whether the user's own policy is the cause."""

    def result(self, check: Check, node: str) -> Result:
        if self.is_deliberate:
            return Result(check, node, Outcome.NOT_APPLICABLE, self.text, results.REFUSED)
        return results.failed(check, node, self.text, self.advice)


def quote(message: str) -> str:
    return " ".join(message.split())[:MAX_QUOTE].rstrip(".")


def refusal(message: str) -> Obstacle:
    """Return the obstacle for an object that the API server did not create."""
    if DENIED.search(message):
        advice = f"To run the check, exempt the namespaces with the label {LABEL}"
        return Obstacle(f"an admission policy refuses the test: {quote(message)}. {advice}", is_deliberate=True)
    return Obstacle(f"the API server did not create the test's objects: {quote(message)}", results.NO_POD)


class Snapshot:
    """The objects in a test namespace at one moment."""

    def __init__(self, items: Sequence[Object], create_error: str = "") -> None:
        self._items, self._create_error = items, create_error

    def find(self, kind: str, name: str) -> Object | None:
        return next((item for item in self._items if (item["kind"], item["metadata"]["name"]) == (kind, name)), None)

    def pod(self, app: str) -> Object | None:
        pods = [
            item
            for item in self._items
            if item["kind"] == "Pod" and item["metadata"].get("labels", {}).get("app") == app
        ]
        return max(pods, key=lambda pod: (_is_ready(pod), pod["metadata"]["creationTimestamp"]), default=None)

    def missing(self, kind: str, name: str) -> Obstacle | None:
        if self.find(kind, name) is not None:
            return None
        lines = self._create_error.split("Error from server")
        return refusal(next((line for line in lines if f'"{name}"' in line), self._create_error))

    def obstacle(self, app: str, image: str) -> Obstacle | None:
        """Return why the pod of the Deployment `app` is not running, or None. `image` is the image as requested."""
        if (deployment := self.find("Deployment", app)) is None:
            return self.missing("Deployment", app)
        if (pod := self.pod(app)) is None:
            message = conditions(deployment, "True").get("ReplicaFailure", {}).get("message")
            return refusal(message) if message else Obstacle("a new Deployment got no pod", results.NO_POD)
        if _is_ready(pod):
            return None
        if not pod["spec"].get("nodeName"):
            if message := conditions(pod, "False").get("PodScheduled", {}).get("message"):
                return Obstacle(f"a pod was not scheduled: {quote(message)}", results.NO_ROOM)
            return Obstacle("no scheduler has looked at a new pod", results.NO_SCHEDULER)
        return _container_obstacle(pod, image)

    def disruption(self, name: str) -> Obstacle | None:
        """Return why Kubernetes has stopped the pod `name`, or None."""
        pod = self.find("Pod", name)
        if pod and (condition := conditions(pod, "True").get("DisruptionTarget")):
            return Obstacle(f"a test pod was evicted: {quote(condition.get('message', ''))}", results.NO_ROOM)
        return None

    def last_warning(self, app: str) -> str:
        """Return the newest warning about the pod or the claim of a Deployment, if the snapshot includes Events."""
        events = [
            item
            for item in self._events(app)
            if (item.get("type") == "Warning" or item["involvedObject"]["kind"] == "PersistentVolumeClaim")
            and item.get("reason") != "FailedScheduling"
        ]
        newest = max(events, key=lambda event: (event.get("type", ""), event.get("lastTimestamp") or ""), default={})
        return quote(newest.get("message", ""))

    def keeps_failing(self, app: str) -> bool:
        """Return whether the Events show that the kubelet's next attempt to start a Deployment's pod will fail too."""
        times = [
            datetime.fromisoformat(event[key])
            for event in self._events(app)
            if event.get("reason") in SANDBOX_FAILURES and not TEMPORARY.search(event.get("message", ""))
            for key in ("firstTimestamp", "lastTimestamp")
            if event.get(key)
        ]
        return bool(times) and max(times) - min(times) >= REPEAT_PERIOD

    def _events(self, app: str) -> list[Object]:
        events = (item for item in self._items if item["kind"] == "Event")
        return [event for event in events if f"{event['involvedObject']['name']}-".startswith(f"{app}-")]


def _is_ready(pod: Object) -> bool:
    return "Ready" in conditions(pod, "True") and not is_terminating(pod)


def _image_obstacle(container: Object, image: str) -> Obstacle:
    if (container["image"], container["imagePullPolicy"]) != (image, pull_policy(image)):
        text = f"an admission policy makes the node pull {container['image']}, which it cannot reach"
        return Obstacle(text, is_deliberate=True)
    if pull_policy(image) == "Never":
        return Obstacle(f"the node has not built the image {image}", is_deliberate=True)
    return Obstacle(f"the image {image} cannot be pulled", results.NO_IMAGE)


def _container_obstacle(pod: Object, image: str) -> Obstacle:
    status, container = pod["status"], pod["spec"]["containers"][0]
    if status.get("phase") == "Failed":
        return Obstacle(f"the kubelet stopped a pod: {quote(status.get('message') or status.get('reason', ''))}")
    for entry in status.get("containerStatuses", ()):
        waiting = entry["state"].get("waiting", {})
        if waiting.get("reason") in (*PULL_FAILURES, "ErrImageNeverPull"):
            return _image_obstacle(container, image)
        if ended := entry["state"].get("terminated") or entry.get("lastState", {}).get("terminated"):
            reason = "".join(ended.get("message", "").strip().splitlines()[-1:]) or ended.get("reason", "")
            return Obstacle(f"a container exited: {quote(reason)}")
        if waiting.get("message"):
            return Obstacle(f"a container was not created: {quote(waiting['message'])}")
    has_sandbox = "PodReadyToStartContainers" in conditions(pod, "True")
    return Obstacle("a pod did not become ready" if has_sandbox else "a pod was scheduled, but did not start")
