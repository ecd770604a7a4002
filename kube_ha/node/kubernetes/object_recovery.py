"""Find the objects of a snapshot that are missing from the cluster, and prepare them to be created again.

Objects that a controller creates, such as a Deployment's pods or a CronJob's Jobs, are left to that controller.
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
"""Order in which the kinds of recovered objects are created. `*` stands for all other kinds.

Dependencies come first. ResourceQuotas come last, because a new quota rejects new objects until its usage is computed.
"""

IMMUTABLE: Final = frozenset({"Pod", "Job", CLAIM, VOLUME})
"""Kinds whose existing objects are never overwritten with the version from a snapshot."""

AUTO_RECREATED: Final = frozenset({"Event", "Lease", "ControllerRevision", "PodMetrics"})

SERVER_SET_METADATA: Final = (
    "uid", "resourceVersion", "generation", "creationTimestamp", "deletionTimestamp", "deletionGracePeriodSeconds",
    "managedFields", "selfLink", "ownerReferences", "finalizers",
)  # fmt: skip

NAME: Final = re.compile(r"[a-z0-9]([-a-z0-9]*[a-z0-9])?")
OBJECT: Final = re.compile(r"[A-Za-z0-9.]+/[^/\s]+")

TOKEN: Final = "kubernetes.io/service-account-token"  # noqa: S105 - a Secret type
CONTROLLER_UID: Final = ("controller-uid", "batch.kubernetes.io/controller-uid")
BOUND: Final = (
    "pv.kubernetes.io/bind-completed", "pv.kubernetes.io/bound-by-controller", "volume.kubernetes.io/selected-node",
)  # fmt: skip
"""Annotations to remove from a recovered PersistentVolumeClaim.

They mark the claim as already bound. With them, Kubernetes would put the new claim in the phase Lost.
"""
REVISION: Final = "deployment.kubernetes.io/revision"


@dataclass(frozen=True)
class Revival:
    """Plan for recovering objects from a snapshot."""

    objects: Sequence[Object]
    """Objects to create, in order."""
    left: Sequence[str]
    """Messages about objects that cannot be recovered completely."""
    released: Sequence[str]
    """Names of the PersistentVolumes that still refer to a deleted claim.

    Each reference must be cleared before the claim is recreated.
    """
    changed: Sequence[Object] = ()
    """Objects from the snapshot that overwrite their current versions in the cluster."""

    @property
    def counts(self) -> str:
        """Number of objects of each kind to create or overwrite, as text such as `3 Deployment, 1 Service`."""
        by_kind = Counter(map(kind, (*self.objects, *self.changed)))
        return ", ".join(f"{count} {name}" for name, count in sorted(by_kind.items())) or "nothing"


def selection_error(namespace: str, name: str) -> str:
    """Validate the options `--namespace` and `--object`. Return an error message, or "" if they are valid.

    At least one option is required. Values that kubectl would read as options are rejected.
    """
    if not (namespace or name):
        return "nothing is selected for recovery. Pass --namespace NAME, --object KIND/NAME, or both"
    if namespace and not NAME.fullmatch(namespace):
        return f"--namespace {namespace}: invalid namespace name"
    return f"--object {name}: expected kind/name, such as deployment/web" if name and not OBJECT.fullmatch(name) else ""


def plan(old: Sequence[Object], live: Iterable[Object], volumes: Sequence[Object]) -> Revival:
    """Plan the recovery of the Kubernetes objects that are in a snapshot but missing from the cluster.

    `old` has the snapshot's objects, and `live` has the cluster's. `volumes` are the cluster's PersistentVolumes.
    """
    existing = {identity(obj) for obj in live}
    available_volumes = {obj["metadata"]["name"]: obj for obj in old if kind(obj) == VOLUME and is_retained(obj)}
    available_volumes |= {obj["metadata"]["name"]: obj for obj in volumes if not is_being_reclaimed(obj)}
    objects, left = [], []
    for obj in user_objects(old, available_volumes):
        if identity(obj) in existing:
            continue
        if reason := describe_loss(obj, available_volumes):
            left.append(f"{title(obj)}: {reason}")
        if not (is_finished(obj) or is_terminating(obj)):
            objects.append(prepare_for_creation(obj, available_volumes))
    return Revival(sorted(objects, key=rank), left, released(objects, volumes))


def changed(old: Sequence[Object], live: Iterable[Object]) -> list[Object]:
    """Return the snapshot's version of each Kubernetes object that has changed since the snapshot.

    `old` has the snapshot's objects, and `live` has the cluster's. The results are ready to be applied to the cluster.
    """
    existing, replacements = {identity(obj): obj for obj in live}, []
    for obj in filterfalse(is_terminating, user_objects(old, {})):
        current = existing.get(identity(obj))
        if (
            current is None
            or kind(obj) in IMMUTABLE
            or is_finished(obj)
            or (prepared := prepare_for_creation(obj, {})) == prepare_for_creation(current, {})
        ):
            continue
        kept = {name: current["metadata"].get(name) for name in ("finalizers", "ownerReferences")}
        replacements.append({**prepared, "metadata": {**prepared["metadata"], **kept}})
    return sorted(replacements, key=rank)


def group(obj: Object) -> str:
    """Return the object's API group, or "" for the core group."""
    return str(obj.get("apiVersion", "")).rpartition("/")[0]


def kind(obj: Object) -> str:
    """Return the object's kind. Third-party kinds include their group, because they can reuse names such as Service."""
    is_builtin = "." not in group(obj) or group(obj).endswith(".k8s.io")
    return str(obj["kind"]) if is_builtin else f"{obj['kind']}.{group(obj)}"


def title(obj: Object) -> str:
    return f"{kind(obj)} {obj['metadata']['name']}"


def identity(obj: Object) -> Identity:
    return kind(obj), obj["metadata"].get("namespace", ""), obj["metadata"]["name"]


def rank(obj: Object) -> tuple[int, Identity]:
    return ORDER.index(kind(obj) if kind(obj) in ORDER else "*"), identity(obj)


def user_objects(old: Sequence[Object], volumes: Mapping[str, Object]) -> Iterator[Object]:
    """Yield the objects that no controller recreates automatically."""
    selecting = {identity(obj)[1:] for obj in old if kind(obj) == "Service" and obj["spec"].get("selector")}
    for obj in old:
        if kind(obj) == "Endpoints" and identity(obj)[1:] in selecting:
            continue
        if not is_controller_managed(obj, volumes):
            yield obj


def is_controller_managed(obj: Object, volumes: Mapping[str, Object]) -> bool:
    """Return whether a controller would recreate the object, so that it need not be recovered from the snapshot.

    A StatefulSet's PersistentVolumeClaim is an exception while its volume exists. The controller's new claim would get
    an empty volume instead of that volume.
    """
    owners = [owner["kind"] for owner in obj["metadata"].get("ownerReferences", ()) if owner.get("controller")]
    if owners == ["StatefulSet"] and volume_of(obj) in volumes:
        return False
    return bool(owners) or kind(obj) in AUTO_RECREATED or title(obj) == "ConfigMap kube-root-ca.crt"


def volume_of(obj: Object) -> str:
    """Return the name of a claim's volume, or "" for other objects."""
    return str(obj["spec"].get("volumeName", "")) if kind(obj) == CLAIM else ""


def is_retained(volume: Object) -> bool:
    """Return whether a volume's data survives the deletion of its claim and of the PersistentVolume."""
    return bool(volume.get("spec", {}).get("persistentVolumeReclaimPolicy") != "Delete")


def is_being_reclaimed(volume: Object) -> bool:
    return not is_retained(volume) and volume["status"].get("phase") == "Released"


def is_terminating(obj: Object) -> bool:
    return bool(obj["metadata"].get("deletionTimestamp"))


def is_finished(obj: Object) -> bool:
    """Return whether the object is a finished Job or Pod, or a service account token that is no longer usable."""
    if kind(obj) == "Job":
        conditions = obj.get("status", {}).get("conditions", ())
        return any(
            condition["type"] in ("Complete", "Failed") and condition["status"] == "True" for condition in conditions
        )
    if kind(obj) == "Pod":
        return obj.get("status", {}).get("phase") in ("Succeeded", "Failed")
    return kind(obj) == "Secret" and obj.get("type") == TOKEN


def describe_loss(obj: Object, volumes: Mapping[str, Object]) -> str:
    """Describe what cannot be recovered of an object, or return "" if it can be recovered completely."""
    if is_finished(obj):
        return (
            "this service account token is not recovered, because it is no longer valid. Request a new token"
            if kind(obj) == "Secret"
            else "this object is not recovered, because it had already finished running"
        )
    if is_terminating(obj):
        return (
            "this object is not recovered, because it was already being deleted at the selected time. Pass"
            " an earlier time with --at"
        )
    if (name := volume_of(obj)) and name not in volumes:
        return f"this claim's volume {name} was also deleted, so the recovered claim gets a new, empty volume"
    return ""


def prepare_for_creation(obj: Object, volumes: Mapping[str, Object]) -> Object:
    metadata = without(obj["metadata"], *SERVER_SET_METADATA)
    if "annotations" in metadata:
        metadata["annotations"] = without(metadata["annotations"], *BOUND, REVISION)
    prepared = {**without(obj, "status"), "metadata": metadata}
    change = CHANGES.get(kind(obj))
    return change(prepared, volumes) if change else prepared


def without(fields: Object, *names: str) -> dict[str, Any]:
    return {name: value for name, value in fields.items() if name not in names}


def claim(obj: dict[str, Any], volumes: Mapping[str, Object]) -> Object:
    """Prepare a PersistentVolumeClaim for recovery. If its volume is gone, remove `volumeName` to get a new one."""
    return obj if volume_of(obj) in volumes else {**obj, "spec": without(obj["spec"], "volumeName")}


def volume(obj: dict[str, Any], _: Mapping[str, Object]) -> Object:
    """Prepare a PersistentVolume for recovery. Reserve it for a new claim with the same name as its old claim."""
    reference = without(obj["spec"].get("claimRef", {}), "uid", "resourceVersion")
    return {**obj, "spec": {**obj["spec"], "claimRef": reference or None}}


def job(obj: dict[str, Any], _: Mapping[str, Object]) -> Object:
    """Prepare a Job for recovery. Remove the selector and labels that Kubernetes generated."""
    if obj["spec"].get("manualSelector"):
        return obj
    template = obj["spec"]["template"]
    labels = without(template["metadata"].get("labels", {}), *CONTROLLER_UID)
    spec = without(obj["spec"], "selector")
    return {**obj, "spec": {**spec, "template": {**template, "metadata": {**template["metadata"], "labels": labels}}}}


def pod(obj: dict[str, Any], _: Mapping[str, Object]) -> Object:
    """Prepare a Pod for recovery. Remove its node name and ephemeral containers, so that it is scheduled again."""
    return {**obj, "spec": without(obj["spec"], "nodeName", "ephemeralContainers")}


def namespace(obj: dict[str, Any], _: Mapping[str, Object]) -> Object:
    """Prepare a Namespace for recovery. Remove its spec, which holds only a finalizer that the API server sets."""
    return without(obj, "spec")


CHANGES: Final = {CLAIM: claim, VOLUME: volume, "Job": job, "Pod": pod, "Namespace": namespace}


def released(claims: Iterable[Object], volumes: Iterable[Object]) -> list[str]:
    """Return the names of the Released PersistentVolumes that `claims` need.

    Such a volume still refers to its deleted claim. It cannot be bound until that reference is cleared.
    """
    volume_names = set(map(volume_of, claims))
    return [
        obj["metadata"]["name"]
        for obj in volumes
        if obj["metadata"]["name"] in volume_names and obj.get("status", {}).get("phase") == "Released"
    ]
