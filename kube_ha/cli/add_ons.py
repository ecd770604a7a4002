"""Objects of a managed cluster that its cloud's API does not make: a default StorageClass on EKS, and add-ons that are
spread over the zones."""

import sys
from collections.abc import Sequence
from typing import Any, Final

import yaml

from kube_ha.cli.deletion import Resource, declared
from kube_ha.cli.engine import Engine
from kube_ha.cli.kubectl import Kubectl
from kube_ha.cli.refused import RefusedError
from kube_ha.components.registry import Cloud, Management
from kube_ha.control_plane import storage_class
from kube_ha.control_plane.spreading import manifests
from kube_ha.control_plane.storage_class import GOOGLES, NAME
from kube_ha.node.kubernetes.storage_class import DEFAULT
from kube_ha.policy.clusters import EKS
from kube_ha.toolchain.progress import complain, console

KEY: Final = "aws:kms/key:Key"
POOL: Final = "gcp:container/nodePool:NodePool"


def show(engine: Engine) -> int:
    """YAML for `kubectl apply --server-side --force-conflicts`, to standard output.

    Raises:
        RefusedError: the stack is not up, or it is no managed one.
    """
    resources = engine.resources()
    plane = declared(resources)
    if plane is None:
        raise RefusedError(f"stack {engine.stack} is not up: its cluster has no add-ons yet")
    if plane["controlPlane"] != Management.MANAGED:
        raise RefusedError(f"stack {engine.stack} is self-managed: its add-ons are spread when they are made")
    objects = [*storage_classes(resources), *manifests(Cloud(plane["cloud"]), len(plane["zones"]))]
    yaml.safe_dump_all(objects, sys.stdout, sort_keys=False)
    return 0


def storage_classes(resources: Sequence[Resource]) -> list[dict[str, Any]]:
    """Those that a cluster needs of us. AKS and GKE make an encrypted default of their own; where the disks of a GKE
    cluster's nodes are under the stack's key, those of volumes are too.
    """
    if any(found["type"] == EKS for found in resources):
        return [storage_class.eks(found["outputs"]["arn"]) for found in resources if found["type"] == KEY]
    nodes = [found["outputs"]["nodeConfig"] for found in resources if found["type"] == POOL]
    return [storage_class.gke(one["resourceLabels"], key) for one in nodes[:1] if (key := one.get("bootDiskKmsKey"))]


def complete(engine: Engine, kubectl: Kubectl) -> int:
    """Make the default StorageClass, unless the cluster has one; the exit status."""
    try:
        for needed in storage_classes(engine.resources()):
            there = [found["metadata"] for found in kubectl.get("storageclasses")["items"]]
            others = [one for one in there if one["name"] not in GOOGLES]
            if not any(one["name"] == NAME or one.get("annotations", {}).get(DEFAULT) == "true" for one in others):
                kubectl.create(needed)
                console.print(f"StorageClass {NAME} is the default: volumes under the stack's own key")
    except RefusedError as error:
        complain(f"stack {engine.stack} is up without a default StorageClass; run `make up` again: {error}")
        return 1
    return 0
