"""Which objects of a snapshot are missing now, and what they have to look like to be created again. Pure.

What another object makes is left to that one: a Deployment's pods, a CronJob's Jobs.
"""

import re
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import filterfalse
from typing import Any, Final

Object = Mapping[str, Any]
Identity = tuple[str, str, str]

DEFINITION: Final = "CustomResourceDefinition"
VOLUME: Final = "PersistentVolume"
CLAIM: Final = "PersistentVolumeClaim"

ORDER: Final = (
    DEFINITION, "Namespace", "PriorityClass", "StorageClass", "ServiceAccount", "Secret", "ConfigMap",
    "ClusterRole", "ClusterRoleBinding", "Role", "RoleBinding", "LimitRange", "NetworkPolicy",
    VOLUME, CLAIM, "Service", "PodDisruptionBudget", "*", "ResourceQuota",
)  # fmt: skip
"""Kinds that others need come first. A new quota refuses everything until its controller has counted."""

IMMUTABLE: Final = frozenset({"Pod", "Job", CLAIM, VOLUME})
"""Kinds that are never overwritten."""

BY_ITSELF: Final = frozenset({"Event", "Lease", "ControllerRevision", "PodMetrics"})
"""Kinds that somebody writes again without being asked."""

OF_THE_MOMENT: Final = (
    "uid", "resourceVersion", "generation", "creationTimestamp", "deletionTimestamp", "deletionGracePeriodSeconds",
    "managedFields", "selfLink", "ownerReferences", "finalizers",
)  # fmt: skip
"""Metadata that the API server or a controller sets anew."""

NAME: Final = re.compile(r"[a-z0-9]([-a-z0-9]*[a-z0-9])?")
OBJECT: Final = re.compile(r"[A-Za-z0-9.]+/[^/\s]+")

TOKEN: Final = "kubernetes.io/service-account-token"  # noqa: S105 - a type
CONTROLLER_UID: Final = ("controller-uid", "batch.kubernetes.io/controller-uid")
BOUND: Final = (
    "pv.kubernetes.io/bind-completed", "pv.kubernetes.io/bound-by-controller", "volume.kubernetes.io/selected-node",
)  # fmt: skip
"""A new claim that says it is bound is taken for a second one of its volume, and is Lost for good."""
REVISION: Final = "deployment.kubernetes.io/revision"


@dataclass(frozen=True)
class Revival:
    """The objects that come back, and those that cannot."""

    objects: Sequence[Object]
    """To be created, in this order."""
    left: Sequence[str]
    """The objects that do not come back unchanged, in words."""
    released: Sequence[str]
    """Volumes that have to forget their deleted claim first."""
    changed: Sequence[Object] = ()
    """To take the place of those that are there."""

    @property
    def counts(self) -> str:
        """`3 Deployment, 1 Service`."""
        found = Counter(map(kind, (*self.objects, *self.changed)))
        return ", ".join(f"{count} {name}" for name, count in sorted(found.items())) or "nothing"


def refused(namespace: str, name: str) -> str:
    """Why these name nothing, and might be options of kubectl's; empty where they do."""
    if not (namespace or name):
        return "nothing is named: NAMESPACE=shop, or OBJECT=deployment/web beside it"
    if namespace and not NAME.fullmatch(namespace):
        return f"NAMESPACE={namespace}: no name of a namespace"
    return f"OBJECT={name}: accepted: kind/name, such as deployment/web" if name and not OBJECT.fullmatch(name) else ""


def plan(old: Sequence[Object], live: Iterable[Object], volumes: Sequence[Object]) -> Revival:
    """A snapshot's objects that are missing among the `live` ones; `volumes` are the live PersistentVolumes."""
    there = {identity(one) for one in live}
    known = {one["metadata"]["name"]: one for one in old if kind(one) == VOLUME and is_retained(one)}
    known |= {one["metadata"]["name"]: one for one in volumes if not is_doomed(one)}
    objects, left = [], []
    for one in of_people(old, known):
        if identity(one) in there:
            continue
        if why := lost(one, known):
            left.append(f"{title(one)}: {why}")
        if not (is_over(one) or is_ending(one)):
            objects.append(again(one, known))
    return Revival(sorted(objects, key=rank), left, released(objects, volumes))


def changed(old: Sequence[Object], live: Iterable[Object]) -> list[Object]:
    """Those of a snapshot's objects that are different now, as they can replace the `live` ones."""
    there, found = {identity(one): one for one in live}, []
    for one in filterfalse(is_ending, of_people(old, {})):
        now = there.get(identity(one))
        if now is None or kind(one) in IMMUTABLE or is_over(one) or (made := again(one, {})) == again(now, {}):
            continue
        kept = {name: now["metadata"].get(name) for name in ("finalizers", "ownerReferences")}
        found.append({**made, "metadata": {**made["metadata"], **kept}})
    return sorted(found, key=rank)


def group(one: Object) -> str:
    """Of its API; empty for the core's."""
    return str(one.get("apiVersion", "")).rpartition("/")[0]


def kind(one: Object) -> str:
    """With its group where that is not Kubernetes' own: others have Services and Jobs too."""
    own = "." not in group(one) or group(one).endswith(".k8s.io")
    return str(one["kind"]) if own else f"{one['kind']}.{group(one)}"


def title(one: Object) -> str:
    """`Deployment web`."""
    return f"{kind(one)} {one['metadata']['name']}"


def identity(one: Object) -> Identity:
    """Kind, namespace and name."""
    return kind(one), one["metadata"].get("namespace", ""), one["metadata"]["name"]


def rank(one: Object) -> tuple[int, Identity]:
    """Its place in `ORDER`."""
    return ORDER.index(kind(one) if kind(one) in ORDER else "*"), identity(one)


def of_people(old: Sequence[Object], volumes: Mapping[str, Object]) -> Iterator[Object]:
    """Without what comes back by itself."""
    selecting = {identity(one)[1:] for one in old if kind(one) == "Service" and one["spec"].get("selector")}
    for one in old:
        if kind(one) == "Endpoints" and identity(one)[1:] in selecting:
            continue
        if not is_made_by_others(one, volumes):
            yield one


def is_made_by_others(one: Object, volumes: Mapping[str, Object]) -> bool:
    """Whether it comes back without being asked for. A StatefulSet would make its claim with an empty volume."""
    owners = [owner["kind"] for owner in one["metadata"].get("ownerReferences", ()) if owner.get("controller")]
    if owners == ["StatefulSet"] and volume_of(one) in volumes:
        return False
    return bool(owners) or kind(one) in BY_ITSELF or title(one) == "ConfigMap kube-root-ca.crt"


def volume_of(one: Object) -> str:
    """Name of a claim's volume; empty for anything else."""
    return str(one["spec"].get("volumeName", "")) if kind(one) == CLAIM else ""


def is_retained(volume: Object) -> bool:
    """Whether its data outlives its claim, and the object itself."""
    return bool(volume.get("spec", {}).get("persistentVolumeReclaimPolicy") != "Delete")


def is_doomed(volume: Object) -> bool:
    """Whether its provisioner is deleting it."""
    return not is_retained(volume) and volume["status"].get("phase") == "Released"


def is_ending(one: Object) -> bool:
    """Whether its deletion has begun."""
    return bool(one["metadata"].get("deletionTimestamp"))


def is_over(one: Object) -> bool:
    """Whether it would do again what it has done, or could not be used."""
    if kind(one) == "Job":
        conditions = one.get("status", {}).get("conditions", ())
        return any(said["type"] in ("Complete", "Failed") and said["status"] == "True" for said in conditions)
    if kind(one) == "Pod":
        return one.get("status", {}).get("phase") in ("Succeeded", "Failed")
    return kind(one) == "Secret" and one.get("type") == TOKEN


def lost(one: Object, volumes: Mapping[str, Object]) -> str:
    """The part of it that does not come back; empty if all does."""
    if is_over(one):
        return "a new token has to be asked for" if kind(one) == "Secret" else "it has ended, and is not run again"
    if is_ending(one):
        return "it was already being deleted then; AT=<an earlier time> brings it back"
    if (name := volume_of(one)) and name not in volumes:
        return f"its volume {name} was deleted with it; it gets an empty one"
    return ""


def again(one: Object, volumes: Mapping[str, Object]) -> Object:
    """An object as it can be created."""
    metadata = without(one["metadata"], *OF_THE_MOMENT)
    if "annotations" in metadata:
        metadata["annotations"] = without(metadata["annotations"], *BOUND, REVISION)
    made = {**without(one, "status"), "metadata": metadata}
    change = CHANGES.get(kind(one))
    return change(made, volumes) if change else made


def without(fields: Object, *names: str) -> dict[str, Any]:
    """A copy that lacks some."""
    return {name: value for name, value in fields.items() if name not in names}


def claim(one: dict[str, Any], volumes: Mapping[str, Object]) -> Object:
    """Bound to its volume again where that is there; else to a new one."""
    return one if volume_of(one) in volumes else {**one, "spec": without(one["spec"], "volumeName")}


def volume(one: dict[str, Any], _: Mapping[str, Object]) -> Object:
    """Reserved for a claim of the name that its own had."""
    reference = without(one["spec"].get("claimRef", {}), "uid", "resourceVersion")
    return {**one, "spec": {**one["spec"], "claimRef": reference or None}}


def job(one: dict[str, Any], _: Mapping[str, Object]) -> Object:
    """Without the labels by which its controller knew its pods."""
    if one["spec"].get("manualSelector"):
        return one
    template = one["spec"]["template"]
    labels = without(template["metadata"].get("labels", {}), *CONTROLLER_UID)
    spec = without(one["spec"], "selector")
    return {**one, "spec": {**spec, "template": {**template, "metadata": {**template["metadata"], "labels": labels}}}}


def pod(one: dict[str, Any], _: Mapping[str, Object]) -> Object:
    """To be scheduled anew."""
    return {**one, "spec": without(one["spec"], "nodeName", "ephemeralContainers")}


def namespace(one: dict[str, Any], _: Mapping[str, Object]) -> Object:
    """Its finalizer is set by the API server."""
    return without(one, "spec")


CHANGES: Final = {CLAIM: claim, VOLUME: volume, "Job": job, "Pod": pod, "Namespace": namespace}


def released(claims: Iterable[Object], volumes: Iterable[Object]) -> list[str]:
    """Volumes that were kept and still name the claim that was deleted: they have to forget it to be bound again."""
    wanted = set(map(volume_of, claims))
    return [
        one["metadata"]["name"]
        for one in volumes
        if one["metadata"]["name"] in wanted and one.get("status", {}).get("phase") == "Released"
    ]
