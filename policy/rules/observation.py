"""Rules for logs, metrics and alarms."""

from collections.abc import Iterator, Sequence
from typing import Final

from kube_ha.policy.clusters import AKS, EKS, GKE, MANAGED, OTHER_CLUSTERS
from kube_ha.policy.properties import UNKNOWN, Properties, UndecidedError
from kube_ha.policy.resources import CONTROL_PLANE, Resource, Stack
from kube_ha.policy.rule import ADVISORY, Config, Framework, Identifier, Severity, checkov, resource_rule, stack_rule

EKS_LOGS: Final = ("api", "audit", "authenticator", "controllerManager", "scheduler")
DIAGNOSTICS: Final = ("azure-native:monitor:DiagnosticSetting", "azure-native:insights:DiagnosticSetting")
AUDIT_LOGS: Final = ("kube-audit", "kube-audit-admin")
ALARMS: Final = (
    "aws:cloudwatch/metricAlarm:MetricAlarm",
    "aws:cloudwatch/compositeAlarm:CompositeAlarm",
    "azure-native:monitor:MetricAlert",
    "azure-native:insights:MetricAlert",
    "azure-native:alertsmanagement:PrometheusRuleGroup",
    "azure-native:*:ScheduledQueryRule",
    "azure-native:*:ActivityLogAlert",
    "azure:monitoring/*:*Alert",
    "azure:monitoring/*:ScheduledQueryRulesAlertV2",
    "aws-native:cloudwatch:*Alarm",
    "datadog:index/monitor:Monitor",
    "kubernetes:monitoring.coreos.com/v1:PrometheusRule",
    "gcp:monitoring/alertPolicy:AlertPolicy",
)
LOCAL_PLANE: Final = "kube-ha:local:ControlPlane"
HOSTS_PLANE: Final = "kube-ha:hosts:ControlPlane"


@stack_rule(
    types=MANAGED,
    severity=Severity.HIGH,
    satisfy=(
        "On EKS, list all five log types in enabledClusterLogTypes. On AKS, add a DiagnosticSetting with the"
        " category kube-audit. On GKE, enable SYSTEM_COMPONENTS and APISERVER in loggingConfig."
    ),
    identifiers=(
        *checkov("CKV_AWS_37", "CKV_GCP_1"),
        Identifier(Framework.CIS_EKS, "2.1.1"),
        Identifier(Framework.CIS_AKS, "2.1.1"),
        Identifier(Framework.CIS_GKE, "5.7.1"),
    ),
)
def clusters_log_the_control_plane(cluster: Resource, stack: Stack, config: Config) -> Iterator[str]:
    """Enable the logs of a managed control plane. Without them, you cannot investigate an incident afterwards."""
    properties = cluster.properties
    if cluster.is_a(EKS):
        missing = [kind for kind in EKS_LOGS if kind not in properties.texts("enabledClusterLogTypes")]
        if missing:
            yield (
                f"enabledClusterLogTypes lacks {', '.join(missing)}, so EKS does not store these logs. Add them"
                " to the list."
            )
    elif cluster.is_a(AKS):
        settings = stack.referring_to(cluster, "resourceUri", *DIAGNOSTICS)
        if not keeps_audit([setting.properties for setting in settings]):
            yield (
                "the AKS cluster's audit log is not stored; add a DiagnosticSetting with the category kube-audit"
                " or kube-audit-admin."
            )
    else:
        yield from missing_gke_components(properties, "loggingConfig.enableComponents")


def keeps_audit(settings: Sequence[Properties]) -> bool:
    """Return whether an Azure diagnostic setting stores the audit log.

    Raises:
        UndecidedError: The answer depends on an unknown value.
    """
    # In a preview, each property that the program does not set is unknown. Check the settings that list logs first.
    for setting in sorted(settings, key=lambda setting: setting.values.get("logs") is UNKNOWN):
        if any(is_audit(log) and log.flag("enabled") is not False for log in setting.groups("logs")):
            return True
    return False


def is_audit(log: Properties) -> bool:
    """Return whether a log entry selects the audit log. An entry has a category or a category group, never both."""
    for path, accepted in (("category", AUDIT_LOGS), ("categoryGroup", ("allLogs", "audit"))):
        if log.values.get(path) not in (UNKNOWN, None, ""):
            return log.text(path) in accepted
    if UNKNOWN in (log.values.get("category"), log.values.get("categoryGroup")):
        raise UndecidedError(log.full_path("category"))
    return False


def missing_gke_components(cluster: Properties, path: str) -> Iterator[str]:
    """Yield a message if the GKE logging or monitoring list at `path` lacks SYSTEM_COMPONENTS or APISERVER.

    By default, GKE collects data only from the system pods.
    """
    missing = [part for part in ("SYSTEM_COMPONENTS", "APISERVER") if part not in cluster.texts(path)]
    if missing:
        yield f"{path} lacks {', '.join(missing)}, so GKE collects no data from these components. Add them to the list."


@resource_rule(
    types=(AKS, GKE),
    severity=Severity.MEDIUM,
    satisfy="On AKS, set azureMonitorProfile.metrics.enabled to true. On GKE, enable SYSTEM_COMPONENTS and APISERVER"
    " in monitoringConfig.",
    identifiers=(*checkov("CKV_GCP_8"), Identifier(Framework.CIS_GKE, "5.7.1")),
)
def clusters_report_metrics(cluster: Resource, config: Config) -> Iterator[str]:
    """Enable control plane metrics. They can show that an API server is slowing down hours before users notice."""
    if cluster.is_a(AKS):
        if cluster.properties.flag("azureMonitorProfile.metrics.enabled") is not True:
            yield (
                "azureMonitorProfile.metrics.enabled is not set, so AKS collects no control plane metrics. Set"
                " it to true."
            )
    else:
        yield from missing_gke_components(cluster.properties, "monitoringConfig.enableComponents")


@stack_rule(
    types=(CONTROL_PLANE, *MANAGED),
    severity=Severity.HIGH,
    satisfy="Add a cloud alarm to the Pulumi program. For example, alert on unhealthy load balancer targets, API"
    " errors or a missing etcd leader.",
)
def somebody_is_told(control_plane: Resource, stack: Stack, config: Config) -> Iterator[str]:
    """A control plane needs an alarm. Otherwise redundancy hides the first failure until a second one occurs."""
    if not control_plane.is_a(LOCAL_PLANE, HOSTS_PLANE) and not any(stack.of_type(*ALARMS)):
        yield "the Pulumi program has no alarm, so nobody is notified of a control plane failure; add a cloud alarm."


@resource_rule(
    types=("*",),
    severity=Severity.MEDIUM,
    satisfy="Review the cluster yourself, or create it with pulumi-aws, pulumi-azure-native or pulumi-gcp.",
    levels=ADVISORY,
)
def cluster_types_are_checked(resource: Resource, config: Config) -> Iterator[str]:
    """A cluster of another Pulumi provider passes all rules without being checked."""
    if resource.is_a(*OTHER_CLUSTERS) and not resource.is_a(*MANAGED):
        yield f"this policy pack does not check clusters of the type {resource.type}. Review this cluster yourself."
