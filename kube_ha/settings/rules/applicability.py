"""Which settings apply to which platform."""

from typing import Final

from kube_ha.platforms.registry import Cloud, Management
from kube_ha.settings.rules import host_rules, tagging

SELF_MANAGED_ONLY: Final = (
    "masters", "etcd", "authentication", "authorities", "keys", "network_plugin", "network_policies",
    "add_ons", "allow_end_of_life", "api_server", "controller_manager", "scheduler", "feature_gates", "files",
    "kubelet", "registries", "proxy", "trusted_certificates", "backups", "schedule_on_control_plane",
    "expected_nodes", "skip_checks", "pod_security", "allow_untested_version", "containerd_version", "runc_version",
    "debian_snapshot", "overload", "cluster_dns",
)  # fmt: skip
NESTED_SELF_MANAGED_ONLY: Final = ("dns_domain", "kubelet", "containerd")
NESTED_EC2_ONLY: Final = (
    "copy_region", "security_group_ids", "master_type", "member_type", "image", "worker_session_manager",
    "worker_policy_arns",
)  # fmt: skip
NESTED_HOSTS_ONLY: Final = ("bucket", "virtual_address", "vxlan_port", "node_port_addresses")
EC2_ONLY: Final = ("wait_for_machines",)
LOCAL_ONLY: Final = ("local_memory",)
HOSTS_ONLY: Final = ("hosts", "ssh", "manage_firewall")
MANAGED_ONLY: Final = (
    "nodes",
    "administrators",
    "access",
    "cloud_add_ons",
    "encryption_key",
    "maintenance",
    "dns",
    "log_workspace",
)


def not_applicable(cloud: Cloud, management: Management) -> tuple[str, tuple[str, ...]]:
    """Return a description of the platform, and the names of the top-level settings that the platform does not support.

    The description is for error messages, such as "a local stack".
    """
    if cloud is Cloud.HOSTS:
        return "a stack on your own hosts", (
            "identities",
            *host_rules.INAPPLICABLE,
            *EC2_ONLY,
            *MANAGED_ONLY,
            *LOCAL_ONLY,
        )
    if cloud is Cloud.LOCAL:
        cloud_only = ("machines", "monitoring", "tags", "debian_snapshot", "identities")
        return "a local stack", (*cloud_only, *EC2_ONLY, *MANAGED_ONLY, *HOSTS_ONLY)
    if management is Management.MANAGED:
        others = ["maintenance"] if cloud is Cloud.AWS else ["dns", "machines"]
        others += [] if cloud is Cloud.AZURE else ["log_workspace"]
        return f"a managed control plane on {cloud}", (*SELF_MANAGED_ONLY, *EC2_ONLY, *others, *HOSTS_ONLY, *LOCAL_ONLY)
    if cloud not in tagging.TAGGING:
        return f"a stack on {cloud}", ("tags", *MANAGED_ONLY, *HOSTS_ONLY, *LOCAL_ONLY)
    return "a self-managed control plane", (*MANAGED_ONLY, *HOSTS_ONLY, *LOCAL_ONLY)
