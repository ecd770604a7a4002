"""Builds a default StorageClass for EKS and GKE. The class encrypts volumes with the stack's KMS key.

EKS has no default StorageClass of its own. GKE's own default uses a Google-managed key. The class built here takes
precedence, because Kubernetes uses the newest default class. AKS needs no new class, because its default already uses
the cluster's key.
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
    """Return GKE's default StorageClass, which creates `pd-balanced` disks encrypted with the KMS key `key_id`.

    Each disk gets `labels`, so that the stack's disks can still be found after the stack is destroyed.
    """
    label_list = ",".join(f"{name}={value}" for name, value in labels.items())
    return default(
        NAME, "pd.csi.storage.gke.io", {"type": "pd-balanced", "disk-encryption-kms-key": key_id, "labels": label_list}
    )
