"""Volumes for whoever claims them: the default StorageClass and its driver, unless the cluster has its own."""

from collections.abc import Iterable, Mapping
from typing import Any

from kube_ha.node.agent.base.kubectl import Changes, Kubectl
from kube_ha.node.boot.machine import Machine
from kube_ha.node.kubernetes import ebs, local_storage
from kube_ha.node.kubernetes.storage_class import defaults, ours

Document = dict[str, Any]


def changes(kubectl: Kubectl, machine: Machine) -> Changes:
    """The changes towards the stack's settings. No volume is deleted, and the driver stays while there is one."""
    wanted, *objects = offered(machine)
    if machine.platform.has_ebs and (there := kubectl.get("csidriver", ebs.DRIVER)) is not None and not ours(there):
        return [], []
    classes = kubectl.items("storageclasses")
    made = [one for one in classes if ours(one)]
    others = [one for one in classes if one not in made]
    if machine.kubernetes.storage:
        taken = defaults(others) or wanted["metadata"]["name"] in {one["metadata"]["name"] for one in others}
        if taken and not installed(kubectl, objects):
            return [], []
        # A class that is there stays as its user has it: most of it cannot be changed back.
        return ([*objects] if taken or made else [*objects, wanted]), []
    in_use = used(wanted["provisioner"], others, kubectl.items("persistentvolumes"))
    return [], [*made, *([] if in_use else objects)]


def offered(machine: Machine) -> list[Document]:
    """The StorageClass, and what makes its volumes."""
    if not machine.platform.has_ebs:
        return [local_storage.storage_class(), *local_storage.objects()]
    return [ebs.storage_class(machine), *ebs.objects(machine)]


def installed(kubectl: Kubectl, objects: Iterable[Document]) -> bool:
    """Whether what makes the volumes is there."""
    names = [one["metadata"]["name"] for one in objects if one["kind"] == "Deployment"]
    return kubectl.get("deployments", *names, "--namespace=kube-system") is not None


def used(provisioner: str, classes: Iterable[Mapping[str, Any]], volumes: Iterable[Mapping[str, Any]]) -> bool:
    """Whether there are volumes of a driver, or classes of the user's for which it makes more."""
    return any(one["provisioner"] == provisioner for one in classes) or any(
        provisioner == (one["spec"].get("csi") or one["metadata"].get("annotations", {})).get(key)
        for one in volumes
        for key in ("driver", "pv.kubernetes.io/provisioned-by")
    )
