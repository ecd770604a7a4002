"""AKS options that affect availability, and their values in each scenario (development, production or critical).

This module does not import the Azure SDK. The pricing tier and Microsoft's SLA are defined in
`kube_ha.control_plane.managed`.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Final

from kube_ha.control_plane.managed import AvailabilitySetting
from kube_ha.control_plane.scenarios import Scenario


@dataclass(frozen=True, kw_only=True)
class BackupPlan:
    every_hours: int
    """Backup interval. Azure Backup for AKS supports 4, 6, 8, 12 or 24 hours."""
    keep_days: int
    soft_delete: str
    """Soft delete state of the backup vault. `AlwaysOn` is irreversible."""
    soft_delete_days: int


@dataclass(frozen=True, kw_only=True)
class AvailabilitySettings:
    """Values of the AKS options that affect availability, for one scenario (development, production or critical).

    `TRADEOFFS` describes the benefit and cost of each field.
    """

    own_system_pool: bool
    """Whether system pods get a dedicated node pool. If true, workloads run in separate pools, one in each zone."""
    node_type: str
    """Default VM size of the nodes. Standard_D4ds_v5 can hold the OS on its local disk, so its nodes boot faster."""
    etcd_key: bool
    """Whether Secrets in etcd are encrypted with a customer-managed key."""
    disk_key: bool
    """Whether node disks and volumes are encrypted with a customer-managed key."""
    control_plane_logs: tuple[str, ...]
    """Log categories for the cluster's diagnostic setting."""
    log_days: int
    """Log retention in days. 0 disables logs."""
    insights: bool
    """Whether to enable managed Prometheus and Container insights."""
    backup: BackupPlan | None


COMPONENT_LOGS: Final = (
    "kube-apiserver",
    "kube-controller-manager",
    "kube-scheduler",
    "cloud-controller-manager",
    "guard",
)

AVAILABILITY_SETTINGS: Final[Mapping[Scenario, AvailabilitySettings]] = {
    Scenario.DEVELOPMENT: AvailabilitySettings(
        own_system_pool=False,
        node_type="Standard_D2ds_v5",
        etcd_key=False,
        disk_key=False,
        control_plane_logs=(),
        log_days=0,
        insights=False,
        backup=None,
    ),
    Scenario.PRODUCTION: AvailabilitySettings(
        own_system_pool=True,
        node_type="Standard_D4ds_v5",
        etcd_key=True,
        disk_key=False,
        control_plane_logs=(*COMPONENT_LOGS, "kube-audit-admin"),
        log_days=30,
        insights=True,
        backup=BackupPlan(every_hours=24, keep_days=30, soft_delete="On", soft_delete_days=14),
    ),
    Scenario.CRITICAL: AvailabilitySettings(
        own_system_pool=True,
        node_type="Standard_D4ds_v5",
        etcd_key=True,
        disk_key=True,
        control_plane_logs=(*COMPONENT_LOGS, "kube-audit"),
        log_days=90,
        insights=True,
        backup=BackupPlan(every_hours=4, keep_days=90, soft_delete="AlwaysOn", soft_delete_days=90),
    ),
}


TRADEOFFS: Final[Mapping[str, AvailabilitySetting]] = {
    "own_system_pool": AvailabilitySetting(
        benefit="A workload that exhausts its node's memory cannot stop DNS or metrics. One workload pool per zone"
        " keeps nodes in the same zones as their volumes.",
        cost="One more node per zone.",
    ),
    "node_type": AvailabilitySetting(
        benefit="Four vCPUs leave room for workloads. Two vCPUs are enough for little more than the system pods.",
        cost="Four vCPUs cost twice as much as two.",
    ),
    "etcd_key": AvailabilitySetting(
        benefit="Secrets in a copy of etcd are unreadable without a key that you can revoke.",
        cost="A key vault and its requests. If you lose the key, you lose the cluster, so deleted keys cannot be"
        " purged for 90 days.",
    ),
    "disk_key": AvailabilitySetting(
        benefit="Node disks and volumes are unreadable without a key that you can revoke.",
        cost="A second key and its requests.",
    ),
    "control_plane_logs": AvailabilitySetting(
        benefit="You can investigate past control plane activity. The critical scenario logs every request,"
        " including reads.",
        cost="Azure Monitor, billed per gigabyte. kube-audit is by far the largest log.",
    ),
    "log_days": AvailabilitySetting(
        benefit="Logs are available for this number of days.", cost="Billed per gigabyte after the first 31 days."
    ),
    "insights": AvailabilitySetting(
        benefit="Alerts report a zone without a ready node, and system pods that do not start.",
        cost="Managed Prometheus, billed per sample, and Container insights, billed per gigabyte.",
    ),
    "backup": AvailabilitySetting(
        benefit="AKS gives no access to its etcd snapshots, so only these backups can restore deleted objects.",
        cost="Azure Backup, billed per namespace, and volume snapshots.",
    ),
}
"""Benefit and cost of each availability setting, published in the reference documentation.

The AKS Premium tier is never used. It adds support for old Kubernetes versions, but no higher uptime SLA.
"""

ALWAYS_ENABLED: Final[Mapping[str, AvailabilitySetting]] = {
    "availability zones for every pool": AvailabilitySetting(
        benefit="A zone outage does not stop all nodes.", cost="One node per zone, and traffic between zones."
    ),
    "Standard load balancer": AvailabilitySetting(
        benefit="The load balancer is zone-redundant, so outbound traffic survives a zone outage.",
        cost="Billed per hour and by traffic.",
    ),
    "API server in the stack's network": AvailabilitySetting(
        benefit="Nodes reach the API through an internal load balancer, without a tunnel, DNS or the internet.",
        cost="A delegated subnet.",
    ),
    "private endpoint": AvailabilitySetting(
        benefit="The API has no public address, unless `kube-ha:loadBalancer.public` enables one for the listed CIDR"
        " ranges.",
        cost="For tasks that `az aks command invoke` cannot do, clients need a VPN, ExpressRoute or a bastion host.",
    ),
    "`az aks command invoke`": AvailabilitySetting(
        benefit="Users with the required Azure roles can run kubectl without network access to the cluster. It is"
        " disabled if the API is public.",
        cost="No charge. Azure Policy can forbid the command.",
    ),
    "Entra ID with Azure RBAC, local accounts off": AvailabilitySetting(
        benefit="There is no shared administrator certificate, which would identify no user and could not be revoked"
        " for one person.",
        cost="Users need kubelogin in addition to kubectl.",
    ),
    "upgrade channel and node images": AvailabilitySetting(
        benefit="AKS automatically installs patches and upgrades to the second-newest minor version. If the stack"
        " sets a version, AKS installs only patches.",
        cost="No charge.",
    ),
    "maintenance windows": AvailabilitySetting(
        benefit="Upgrades run on Tuesday and node image updates on Wednesday, from 02:00 to 06:00 UTC, so problems"
        " appear on a working day.",
        cost="No charge.",
    ),
    "surge upgrades": AvailabilitySetting(
        benefit="A new node is ready before an old node is drained. A node that cannot be drained is cordoned.",
        cost="One extra node per pool for a few minutes.",
    ),
    "auto-repair": AvailabilitySetting(
        benefit="AKS reboots and then reimages a node that is not ready for ten minutes. An alert fires if the"
        " repair fails.",
        cost="No charge. It cannot be disabled.",
    ),
    "workload identity": AvailabilitySetting(
        benefit="Pods have their own permissions instead of their node's.", cost="No charge."
    ),
    "alerts": AvailabilitySetting(
        benefit="The subscription's owners get alerts on API server CPU and memory, etcd size and node health.",
        cost="A few cents per alert.",
    ),
    "deletion protection": AvailabilitySetting(
        benefit="`pulumi destroy` fails instead of deleting the cluster.", cost="No charge."
    ),
}
