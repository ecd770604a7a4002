"""Check the settings that agents apply in place, and build the cluster configuration from them."""

import json
from collections import defaultdict
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, Final

from kube_ha.control_plane import machine_document
from kube_ha.control_plane.configuration import cluster_rules, containerd, hosts, static_pods, user_files
from kube_ha.control_plane.configuration.documents import configures_pod_security
from kube_ha.control_plane.configuration.problems import Problems
from kube_ha.node.configuration import ClusterDns, Component, Configuration, Overload, Part, document_name
from kube_ha.node.configuration.user_additions import SECTIONS
from kube_ha.node.kubernetes import pod_security
from kube_ha.platforms.platform_spec import UNKNOWN
from kube_ha.settings import component_tables
from kube_ha.settings.component_tables import rules
from kube_ha.settings.component_tables.tables import minor
from kube_ha.settings.plans.scenarios import SHAPES
from kube_ha.settings.self_managed import QUOTA_GB, EtcdSettings
from kube_ha.settings.stack import NAMESPACE, Settings, SettingsError
from kube_ha.settings.state.records import Saved
from kube_ha.settings.versions import etcd_version, kubernetes_version

SUMMARY: Final = "configuration"
"""Key of `UserConfiguration.summary` in the control plane component's inputs and in the saved settings."""


@dataclass(frozen=True)
class UserConfiguration:
    control_plane: Configuration = field(default_factory=Configuration)
    """The configuration of the machines that run an agent. It does not have a revision yet."""
    worker_files: Mapping[str, str] = field(default_factory=dict, repr=False)
    group_files: Mapping[str, Mapping[str, str]] = field(default_factory=dict, repr=False)
    """Maps the names of worker groups to the files that replace those in `worker_files`."""
    summary: Mapping[str, Any] = field(default_factory=dict)
    """Flags, feature gates and kubelet fields. It holds no secrets, so previews show it and policies check it."""
    pod_security: str = ""
    """The enforced Pod Security level, "custom" if the user's AdmissionConfiguration chooses it, or else empty."""


def build(settings: Settings, workers_version: str = "") -> UserConfiguration:
    """Return the cluster configuration of a self-managed stack.

    Raises:
        SettingsError: A flag, feature gate, field or file is invalid. The message has one line for each.
    """
    problems, version = Problems(), settings.kubernetes_version
    flags = static_pods.user_flags(settings, problems)
    etcd_flags = static_pods.checked_flags("etcd", Part.ETCD, settings.etcd.minor, settings.etcd.extra_args, problems)
    gates = feature_gates(settings, version, problems)
    trusted = trusted_certificates(settings, problems)
    components = static_pods.components(settings, flags, gates, trusted, problems)
    shared = hosts.shared_files(settings, trusted, problems)

    all_gates = settings.feature_gates
    kubelet_gates = {"featureGates": gates[Part.KUBELET]} if gates[Part.KUBELET] else {}
    kubelet = hosts.merge(
        kubelet_gates, hosts.kubelet_fields("kubelet", settings.kubelet, version, problems, all_gates)
    )
    groups = {
        group.name: hosts.kubelet_fields(f"workers[{index}].kubelet", group.kubelet, version, problems, all_gates)
        for index, group in enumerate(settings.workers)
        if group.kubelet
    }
    runtimes = containerd.group_files(settings.workers, problems)
    cluster_rules.check_elections(settings, components, problems)
    kubelets = {f"workers[{index}].kubelet": groups.get(group.name, {}) for index, group in enumerate(settings.workers)}
    cluster_rules.check_pod_range(settings, components, {"kubelet": kubelet, **kubelets}, problems)
    if not problems.lines:
        check_kubelet_values(settings, kubelet, groups, problems)
    if workers_version not in ("", version) and not problems.lines:
        # During an upgrade, workers run the previous version.
        for fields in (kubelet, *groups.values()):
            hosts.kubelet_fields("kubelet", fields, workers_version, problems, all_gates)
    problems.raise_if_any()

    plan = settings.topology.snapshots
    is_default_plan = plan == SHAPES[settings.scenario].snapshots
    host_files = {**shared, **hosts.kubelet_files(kubelet)}
    kubelet_files = {name: hosts.kubelet_files(hosts.merge(kubelet, fields)) for name, fields in groups.items()}
    summary = {
        **{key: _joined(flags[part]) for part, key in SECTIONS.items()},
        "etcd": _joined(etcd_flags),
        "featureGates": dict(settings.feature_gates),
        "kubelet": kubelet,
        "workerKubelets": groups,
    }
    return UserConfiguration(
        control_plane=Configuration(
            components=components,
            certificate_names=settings.api_server.cert_sans,
            etcd_options=etcd_options(settings.etcd, etcd_flags),
            host_files=host_files,
            overload=Overload(**dict(settings.overload)),
            cluster_dns=ClusterDns(**dict(settings.cluster_dns)),
            skipped_checks=settings.skip_checks,
            snapshots=None if is_default_plan else machine_document.snapshots(plan, changes=True),
        ),
        worker_files=host_files,
        group_files={name: kubelet_files.get(name, {}) | runtimes.get(name, {}) for name in (*groups, *runtimes)},
        summary={key: value for key, value in summary.items() if value},
        pod_security=pod_security_level(settings, components),
    )


def pod_security_level(settings: Settings, components: Mapping[str, Component]) -> str:
    if default := settings.pod_security.enforced:
        return default.level
    admission = components.get(Part.API_SERVER, Component()).files.get(document_name(pod_security.FLAG), "{}")
    return "custom" if admission == UNKNOWN or configures_pod_security(json.loads(admission)) else ""


def check_kubelet_values(
    settings: Settings, shared: Mapping[str, Any], groups: Mapping[str, Mapping[str, Any]], problems: Problems
) -> None:
    with problems.of("kubelet"):
        rules.check("KubeletConfiguration", shared)
    for index, group in enumerate(() if problems.lines else settings.workers):
        with problems.of(f"workers[{index}].kubelet"):
            rules.check("KubeletConfiguration", hosts.merge(shared, groups.get(group.name, {})))


def feature_gates(settings: Settings, version: str, problems: Problems) -> dict[str, dict[str, bool]]:
    """Return a map from each component to the user's feature gates that it has."""
    gates: dict[str, dict[str, bool]] = defaultdict(dict)
    for name, enabled in settings.feature_gates.items():
        with problems.of(f"featureGates.{name}"):
            for component in component_tables.components_with_gate(version, name, enabled, settings.feature_gates):
                gates[component][name] = enabled
    return gates


def trusted_certificates(settings: Settings, problems: Problems) -> str:
    bundle = ""
    for index, value in enumerate(settings.trusted_certificates):
        with problems.of(f"trustedCertificates[{index}]"):
            bundle += user_files.certificates(value)
    return bundle


def etcd_options(etcd: EtcdSettings, flags: static_pods.Flags) -> dict[str, Any]:
    options = component_tables.etcd_options(etcd.version, flags) if flags else {}
    is_default_quota = etcd.quota_gb == QUOTA_GB
    return options if is_default_quota else {**options, "quota-backend-bytes": etcd.quota_gb * 1024**3}


def _joined(flags: static_pods.Flags) -> dict[str, str]:
    return {name: ",".join(values) for name, values in flags.items()}


def saved_summary(configuration: UserConfiguration) -> str:
    return json.dumps(configuration.summary, sort_keys=True)


def reject_change_during_upgrade(settings: Settings, new: UserConfiguration, saved: Saved) -> None:
    """Refuse to change flags and a minor version in the same update.

    New machines boot with the flags of the last update, which were checked only against the old version.
    """
    running = str(saved.get(kubernetes_version.VERSION) or settings.kubernetes_version)
    same_kubernetes = minor(running) == minor(settings.kubernetes_version)
    same_etcd = saved.get(etcd_version.VERSION, settings.etcd.minor) == settings.etcd.minor
    summary = saved_summary(new)
    if not (same_kubernetes and same_etcd) and UNKNOWN not in summary and summary != saved.get(SUMMARY, "{}"):
        raise SettingsError(
            f"{NAMESPACE}:{etcd_version.VERSION if same_kubernetes else kubernetes_version.VERSION}: this update"
            " changes the version and also flags, feature gates or kubelet fields. Deploy those changes with the"
            " running version first, or after the upgrade."
        )
