"""Kubernetes objects that a managed cluster needs but its cloud API does not create.

These are a default StorageClass and the manifests that spread add-ons across zones.
"""

import sys
from typing import Final

import yaml

from kube_ha.cli.base.engine import Engine
from kube_ha.control_plane.spreading import manifests
from kube_ha.operations.base.refused import RefusedError
from kube_ha.operations.base.stack_state import control_plane_inputs
from kube_ha.operations.stack.storage_classes import (
    storage_classes,
)
from kube_ha.platforms.registry import Cloud, Management

__all__ = ["storage_classes"]

KMS_KEY_TYPE: Final = "aws:kms/key:Key"


def print_manifests(engine: Engine) -> int:
    """Print a managed cluster's StorageClass and the manifests that spread its add-ons across zones.

    The output is YAML for `kubectl apply --server-side --force-conflicts`.

    Raises:
        RefusedError: The stack is not deployed, or its control plane is self-managed.
    """
    resources = engine.resources()
    declaration = control_plane_inputs(resources)
    if declaration is None:
        raise RefusedError(f"stack {engine.stack} is not deployed. Run `kube-ha up --stack {engine.stack}` first")
    if declaration["controlPlane"] != Management.MANAGED:
        raise RefusedError(
            f"stack {engine.stack} needs no add-on manifests. Its control plane is self-managed, so kube-ha"
            " already spreads the add-ons across zones"
        )
    objects = [*storage_classes(resources), *manifests(Cloud(declaration["cloud"]), len(declaration["zones"]))]
    yaml.safe_dump_all(objects, sys.stdout, sort_keys=False)
    return 0
