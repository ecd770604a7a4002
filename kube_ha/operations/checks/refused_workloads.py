"""Find the workloads that a Pod Security level would refuse. The cluster's own admission plugin judges them.

A dry run of a namespace's label would name only one pod for each kind of violation, and would miss CronJobs. So each
workload's pod is sent as a dry run to an empty namespace that has the level.
"""

import json
import re
import secrets
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any, Final

from kube_ha.node.base import waiting
from kube_ha.node.base.machine import PodSecurity
from kube_ha.node.base.messages import one_line
from kube_ha.node.kubernetes.api.objects import Object, controller_of, without
from kube_ha.node.kubernetes.pod_security import SYSTEM
from kube_ha.node.verify.objects import LABEL
from kube_ha.operations.base.kubectl import Kubectl
from kube_ha.operations.base.refused import RefusedError

ENFORCE: Final = "pod-security.kubernetes.io/enforce"
KINDS: Final = "pods,deployments,statefulsets,daemonsets,cronjobs,replicationcontrollers,jobs,replicasets"
CONTAINERS: Final = ("containers", "initContainers")
UNJUDGED: Final = (
    "serviceAccount", "serviceAccountName", "runtimeClassName", "overhead", "priority", "priorityClassName",
    "preemptionPolicy", "ephemeralContainers", "nodeName",
)  # fmt: skip
"""Fields that the levels ignore, and that other admission plugins or the validation could reject in the copy."""
VIOLATION: Final = re.compile(r'pods "pod-(\d+)" is forbidden: violates PodSecurity "[^"]*": (.*)')
CANARY: Final = {"spec": {"hostPID": True, "containers": [{"name": "canary", "image": "canary"}]}}
"""A pod that every level refuses. It shows that the plugin judges the requests at all."""
ACCOUNT_SECONDS: Final = 10.0


def pods_to_judge(objects: Sequence[Object], default: PodSecurity, namespaces: Iterable[Object]) -> dict[str, Object]:
    """Return one pod or template of each workload to which the level would apply, by the workload's title.

    A running pod is preferred, because it has the containers that webhooks add.
    """
    labelled = (item["metadata"]["name"] for item in namespaces if ENFORCE in item["metadata"].get("labels", {}))
    exempt, by_uid = {SYSTEM, *default.namespaces, *labelled}, {obj["metadata"]["uid"]: obj for obj in objects}
    found: dict[str, Object] = {}
    for obj in sorted(objects, key=lambda obj: obj["kind"] != "Pod"):
        pod = obj if obj["kind"] == "Pod" else obj["spec"].get("jobTemplate", obj)["spec"]["template"]
        is_exempt = obj["metadata"]["namespace"] in exempt
        is_exempt |= pod["spec"].get("runtimeClassName") in default.runtime_classes
        # The template of a controlled ReplicaSet or Job may be an old one.
        is_leftover = obj["kind"] != "Pod" and (controller_of(obj) or {}).get("uid") in by_uid
        if not (is_exempt or is_leftover or _has_finished(obj)):
            found.setdefault(_workload_title(obj, by_uid), pod)
    return found


def _has_finished(obj: Object) -> bool:
    status = obj.get("status", {})
    ends = (entry for entry in status.get("conditions", ()) if entry["type"] in ("Complete", "Failed"))
    return status.get("phase") in ("Succeeded", "Failed") or any(entry["status"] == "True" for entry in ends)


def _workload_title(obj: Object, by_uid: Mapping[str, Object]) -> str:
    namespace, kind, name, seen = obj["metadata"]["namespace"], obj["kind"], obj["metadata"]["name"], set()
    while (owner := controller_of(obj)) and owner["uid"] not in seen:
        seen.add(owner["uid"])
        kind, name, obj = owner["kind"], owner["name"], by_uid.get(owner["uid"], obj)
    return f"{kind} {namespace}/{name}"


def copy_of(pod: Object, index: int) -> dict[str, Any]:
    spec = without(pod["spec"], *UNJUDGED)
    for field in CONTAINERS:
        # A StatefulSet's template mounts volumes that only its pods have.
        spec[field] = [without(container, "volumeMounts", "volumeDevices") for container in spec.get(field, ())]
    annotations = (pod.get("metadata") or {}).get("annotations", {})
    metadata = {"name": f"pod-{index}", "annotations": {k: v for k, v in annotations.items() if "apparmor" in k}}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec}


def find(kubectl: Kubectl, default: PodSecurity) -> list[str]:
    """Return a line for each workload that the level would refuse, or that could not be judged.

    Raises:
        RefusedError: A request failed, or the cluster did not judge the pods.
    """
    objects, namespaces = kubectl.get(KINDS, "--all-namespaces")["items"], kubectl.get("namespaces")["items"]
    if not (pods := pods_to_judge(objects, default, namespaces)):
        return []
    name = f"kube-ha-pod-security-{secrets.token_hex(3)}"
    labels = {LABEL: "true", ENFORCE: default.level}
    kubectl.create({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name, "labels": labels}})
    try:
        waiting.wait_until(lambda: kubectl.get("serviceaccounts", f"--namespace={name}")["items"], ACCOUNT_SECONDS, 0.2)
        errors = _dry_run(kubectl, name, [*pods.values(), CANARY])
    finally:
        kubectl.run("delete", "namespace", name, "--wait=false")
    return sorted(map(one_line, _describe(list(pods), errors)))


def _dry_run(kubectl: Kubectl, namespace: str, pods: Sequence[Object]) -> str:
    copies = {"apiVersion": "v1", "kind": "List", "items": [copy_of(pod, index) for index, pod in enumerate(pods)]}
    options = ("--dry-run=server", "--validate=false", f"--namespace={namespace}", "--filename=-")
    try:
        kubectl.run("create", *options, typed=json.dumps(copies))
    except RefusedError as error:
        return str(error)
    return ""


def _describe(titles: Sequence[str], errors: str) -> Iterator[str]:
    violations = {int(index): reason for index, reason in VIOLATION.findall(errors)}
    if len(titles) not in violations:
        cause = errors.partition("\n")[0] or "the administrator is exempt, or the admission plugin is disabled"
        raise RefusedError(f"the cluster did not judge the test pods: {cause}")
    others = {int(index): reason for index, reason in re.findall(r'"pod-(\d+)" is \w+: (.*)', errors)}
    for index, title in enumerate(titles):
        if index in violations:
            yield f"{title}: {violations[index]}"
        elif index in others:
            yield f"{title} could not be judged: {others[index]}"
