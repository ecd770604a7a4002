"""Released tables and functions about settings, which their fields now declare. Their values are frozen."""

from typing import Final

from kube_ha.platforms.registry import Cloud
from kube_ha.settings.traits import Effects, Rule

SELF_MANAGED_ONLY: Final = (
    "masters", "etcd", "authentication", "authorities", "keys", "network_plugin", "network_policies",
    "add_ons", "allow_end_of_life", "api_server", "controller_manager", "scheduler", "feature_gates", "files",
    "kubelet", "registries", "proxy", "trusted_certificates", "backups", "schedule_on_control_plane",
    "expected_nodes", "skip_checks", "pod_security", "allow_untested_version", "containerd_version", "runc_version",
    "debian_snapshot",
)  # fmt: skip
NESTED_SELF_MANAGED_ONLY: Final = ("dns_domain", "kubelet", "containerd")
NESTED_EC2_ONLY: Final = (
    "copy_region", "security_group_ids", "master_type", "member_type", "image", "worker_session_manager",
    "worker_policy_arns",
)  # fmt: skip
NESTED_HOSTS_ONLY: Final = ("bucket", "virtual_address", "vxlan_port", "node_port_addresses")
HOSTS_ONLY: Final = ("hosts", "ssh", "manage_firewall")
MANAGED_ONLY: Final = ("nodes", "administrators", "access", "cloud_add_ons", "encryption_key", "maintenance", "dns")
INAPPLICABLE: Final = ("region", "zones", "masters", "machines", "monitoring", "tags")
INAPPLICABLE_NESTED: Final = {
    "network": ("cidr",),
    "etcd": ("members", "disk_gb"),
    "load_balancer": ("kind", "certificate", "public", "cidrs"),
}
INAPPLICABLE_TO_WORKERS: Final = ("types", "count", "min", "max", "zones", "spot")
UNSUPPORTED_KEYS: Final = {
    Cloud.AWS: ("pod_range", "service_range"),
    Cloud.AZURE: ("public_subnets", "pod_range", "service_range"),
    Cloud.GCP: ("public_subnets",),
}
NOT_LOCAL: Final = ("aws", "EKS", "AKS", "GKE")
NOT_HOSTS: Final = ("local", *NOT_LOCAL)
SELF_MANAGED: Final = ("local", "aws", "hosts")


def rule(settings: str, effects: Effects, note: str = "", **by_platform: Effects) -> dict[str, Rule]:
    return dict.fromkeys(settings.split(), Rule(effects, by_platform, note))


def within(group: str, keys: str) -> str:
    return " ".join(f"{group}.{key}" for key in keys.split())
