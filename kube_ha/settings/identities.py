"""Settings for IAM roles, managed identities and service accounts that the user creates."""

import re
from collections.abc import Iterator
from typing import Annotated, Final

from pydantic import ConfigDict
from pydantic.alias_generators import to_camel

from kube_ha.platforms.platform_spec import UNKNOWN
from kube_ha.platforms.registry import Cloud, Management
from kube_ha.settings.group import Group
from kube_ha.settings.traits import (
    AKS,
    AWS,
    EKS,
    GKE,
    IN_PLACE,
    REFUSED,
    change,
    only,
)

AZURE_ID: Final = r"(?i)/subscriptions/[^/]+/resourceGroups/[^/]+/providers/Microsoft\.{}/[\w-]+"
WORKSPACE: Final = AZURE_ID.format("OperationalInsights/workspaces")
FORMATS: Final = {
    Cloud.AWS: (r"arn:aws[a-z-]*:iam::\d{12}:role/(\S+/)?[\w+=,.@-]+", "the ARN of an IAM role"),
    Cloud.AZURE: (AZURE_ID.format("ManagedIdentity/userAssignedIdentities"), "the resource ID of a managed identity"),
    Cloud.GCP: (r"[\w-]+@[\w.-]+\.gserviceaccount\.com", "the email address of a service account"),
}
IMMUTABLE: Final = ("controlPlane", "etcd", "workers")


class IdentitySettings(Group):
    """ARNs of IAM roles, resource IDs of Azure managed identities, or email addresses of Google service accounts."""

    model_config = ConfigDict(str_strip_whitespace=True)

    control_plane: Annotated[str | None, only(AWS, EKS, AKS), change(REFUSED)] = None
    """Identity of the control plane, on AWS and AKS."""
    etcd: Annotated[str | None, only(AWS), change(REFUSED)] = None
    """Role of separate etcd machines, on self-managed AWS."""
    workers: Annotated[str | None, only(AWS, EKS, AKS, GKE), change(REFUSED)] = None
    """Identity of the workers, or of all nodes of a managed cluster."""
    backups: Annotated[str | None, only(AWS, EKS), change(IN_PLACE)] = None
    """Role of AWS Backup on EKS, or of the replication to `backups.copyRegion` on self-managed AWS."""
    flow_logs: Annotated[str | None, only(AWS, EKS), change(IN_PLACE)] = None
    """Role that writes the flow logs of a VPC that kube-ha creates on AWS."""
    storage: Annotated[str | None, only(EKS), change(IN_PLACE)] = None
    """Role of the EBS CSI driver on EKS."""
    metrics: Annotated[str | None, only(EKS), change(IN_PLACE)] = None
    """Role of the CloudWatch agent on EKS."""

    def errors(self, cloud: Cloud, management: Management) -> Iterator[str]:
        for name, value in self.model_dump(exclude_none=True).items():
            if UNKNOWN not in value and not re.fullmatch(FORMATS[cloud][0], value):
                yield f"{to_camel(name)}: got {value!r}; expected {FORMATS[cloud][1]}"
        if management is Management.SELF_MANAGED and self.workers and self.workers in (self.control_plane, self.etcd):
            yield "workers: with the role of the control plane, workers could read the CA keys. Use a separate role"

    def to_save(self) -> dict[str, str]:
        values = self.model_dump(by_alias=True)
        return {f"identities.{name}": values[name] for name in IMMUTABLE if values[name]}
