"""Azure Monitor managed Prometheus for an AKS cluster: metric collection and alert rules."""

from collections.abc import Iterator
from dataclasses import dataclass
from functools import partial
from typing import Final

import pulumi
from pulumi_azure_native import alertsmanagement, monitor

from kube_ha.components.azure.place import Place
from kube_ha.components.registry import Cloud
from kube_ha.control_plane.scenarios import Scenario
from kube_ha.monitoring import objectives

STREAM: Final = "Microsoft-PrometheusMetrics"
DESTINATION: Final = "workspace"

ZONE: Final = "label_topology_kubernetes_io_zone"
"""Name of the zone label in kube-state-metrics."""


@dataclass(frozen=True, kw_only=True)
class Rule:
    name: str
    expression: str
    lasts: str
    """Time for which the expression must be true, as an ISO 8601 duration."""
    severity: int
    """Azure alert severity, from 0 (critical) to 4 (verbose)."""
    says: str


RULES: Final = (
    Rule(
        name="ZoneWithoutReadyNode",
        expression=(
            f"sum by ({ZONE}) (kube_node_status_condition{{condition='Ready', status='true'}} "
            f"* on (node) group_left ({ZONE}) kube_node_labels) == 0"
        ),
        lasts="PT5M",
        severity=1,
        says="no node of a zone is ready: the next loss is felt",
    ),
    Rule(
        name="SystemPodsMissing",
        expression=(
            "kube_deployment_status_replicas_available{namespace='kube-system'} "
            "< kube_deployment_spec_replicas{namespace='kube-system'}"
        ),
        lasts="PT15M",
        severity=2,
        says="DNS, metrics or another part of the cluster has fewer pods than it should",
    ),
)

SEVERITIES: Final = {"critical": 0, "warning": 2}


def burning(objective: float) -> Iterator[Rule]:
    """Yield the SLO burn rate rules, which match the rules for a user's own Prometheus."""
    for burn in objectives.BURNS:
        yield Rule(
            name=f"BadRequests{burn.long}",
            expression=objectives.exceeded(burn, objective, partial(objectives.share, ours=objectives.AKS_JOB)),
            lasts=f"PT{burn.lasting.upper()}",
            severity=SEVERITIES[burn.severity],
            says=objectives.says(burn, objective),
        )


@dataclass(frozen=True, kw_only=True)
class PrometheusArgs:
    place: Place
    scenario: Scenario
    cluster: pulumi.Input[str]
    """Resource ID of the cluster."""
    action_group: pulumi.Input[str]


class Prometheus(pulumi.ComponentResource):
    """Azure Monitor workspace, with a data collection rule and alert rules for one cluster."""

    def __init__(self, name: str, args: PrometheusArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        super().__init__("kube-ha:azure:Prometheus", name, None, opts)
        self.name, self.args = name, args
        self.child = pulumi.ResourceOptions(parent=self)
        self.workspace = monitor.AzureMonitorWorkspace(
            name,
            **args.place.arguments,
            opts=self.child,
        )
        monitor.DataCollectionRuleAssociation(
            name,
            association_name="ManagedPrometheus",
            resource_uri=args.cluster,
            data_collection_rule_id=self.collection().id,
            opts=self.child,
        )
        self.rules()
        self.register_outputs({"workspaceId": self.workspace.id})

    def collection(self) -> monitor.DataCollectionRule:
        place = self.args.place
        endpoint = monitor.DataCollectionEndpoint(
            self.name,
            **place.arguments,
            kind="Linux",
            opts=self.child,
        )
        source = monitor.PrometheusForwarderDataSourceArgs(name="prometheus", streams=[STREAM])
        workspace = monitor.MonitoringAccountDestinationArgs(name=DESTINATION, account_resource_id=self.workspace.id)
        return monitor.DataCollectionRule(
            f"{self.name}-prometheus",
            **place.arguments,
            kind="Linux",
            data_collection_endpoint_id=endpoint.id,
            data_sources=monitor.DataCollectionRuleDataSourcesArgs(prometheus_forwarder=[source]),
            destinations=monitor.DataCollectionRuleDestinationsArgs(monitoring_accounts=[workspace]),
            data_flows=[monitor.DataFlowArgs(streams=[STREAM], destinations=[DESTINATION])],
            opts=self.child,
        )

    def rules(self) -> None:
        action = alertsmanagement.PrometheusRuleGroupActionArgs(action_group_id=self.args.action_group)
        alertsmanagement.PrometheusRuleGroup(
            self.name,
            **self.args.place.arguments,
            # Evaluate only this cluster's metrics, even if the workspace also stores those of other clusters.
            scopes=[self.workspace.id, self.args.cluster],
            enabled=True,
            interval="PT1M",
            rules=[
                alertsmanagement.PrometheusRuleArgs(
                    alert=rule.name,
                    expression=rule.expression,
                    for_=rule.lasts,
                    severity=rule.severity,
                    annotations={"description": rule.says},
                    actions=[action],
                    enabled=True,
                )
                for rule in (*RULES, *burning(objectives.of_managed(Cloud.AZURE, self.args.scenario)))
            ],
            opts=self.child,
        )
