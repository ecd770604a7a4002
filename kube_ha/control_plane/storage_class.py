"""The default StorageClass of a managed cluster, which encrypts volumes with the stack's key.

EKS creates no default StorageClass. GKE's default uses a Google-managed key, but Kubernetes prefers the newest default.
The default on AKS already uses the cluster's key.
"""

from collections.abc import Mapping
from typing import Any, Final

from kube_ha.node.kubernetes import ebs
from kube_ha.node.kubernetes.storage_class import default

NAME: Final = ebs.STORAGE_CLASS
GKE_BUILT_IN: Final = ("standard", "standard-rwo")
"""StorageClasses that GKE creates. One of them is marked as the default."""


def eks(key_arn: str) -> dict[str, Any]:
    return ebs.encrypted(key_arn)


def gke(labels: Mapping[str, str], key_id: str) -> dict[str, Any]:
    """Return a StorageClass for balanced disks. The labels identify their owner after the stack is destroyed."""
    label_list = ",".join(f"{name}={value}" for name, value in labels.items())
    return default(
        NAME, "pd.csi.storage.gke.io", {"type": "pd-balanced", "disk-encryption-kms-key": key_id, "labels": label_list}
    )
