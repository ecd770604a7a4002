"""Log Analytics workspace of an AKS cluster."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

import pulumi
from pulumi_azure_native import monitor, operationalinsights

from kube_ha.components.azure.placement import Placement

CONTAINER_INSIGHTS: Final = "Microsoft-ContainerInsights-Group-Default"
DESTINATION: Final = "workspace"


@dataclass(frozen=True, kw_only=True)
class LogsArgs:
    place: Placement
    days: int
    own_workspace: str | None = None


class Logs(pulumi.ComponentResource):
    """Log Analytics workspace for an AKS cluster's logs.

    The workspace is created before the cluster, because the cluster's configuration needs the workspace ID.
    """

    workspace_id: pulumi.Output[str]

    def __init__(self, name: str, args: LogsArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        super().__init__("kube-ha:azure:Logs", name, None, opts)
        self.name, self.args = name, args
        self.child = pulumi.ResourceOptions(parent=self)
        self.workspace_id = pulumi.Output.from_input(args.own_workspace or self.create_workspace(name, args).id)
        self.register_outputs({"workspaceId": self.workspace_id})

    def create_workspace(self, name: str, args: LogsArgs) -> operationalinsights.Workspace:
        return operationalinsights.Workspace(
            name,
            **args.place.arguments,
            sku=operationalinsights.WorkspaceSkuArgs(name="PerGB2018"),
            retention_in_days=args.days,
            opts=self.child,
        )

    def collect(self, cluster: pulumi.Input[str], categories: Sequence[str]) -> None:
        """Send an AKS cluster's control plane logs and Container insights data to this Log Analytics workspace.

        Args:
            categories: Control plane log categories to send, such as `kube-apiserver`.
        """
        monitor.DiagnosticSetting(
            f"{self.name}-control-plane",
            resource_uri=cluster,
            workspace_id=self.workspace_id,
            # Use a separate table for each log type instead of one shared table.
            log_analytics_destination_type="Dedicated",
            logs=[monitor.DiagnosticsLogSettingsArgs(category=category, enabled=True) for category in categories],
            opts=self.child,
        )
        monitor.DataCollectionRuleAssociation(
            f"{self.name}-container-insights",
            association_name="ContainerInsightsExtension",
            resource_uri=cluster,
            data_collection_rule_id=self.create_container_insights_rule().id,
            opts=self.child,
        )

    def create_container_insights_rule(self) -> monitor.DataCollectionRule:
        extension = monitor.ExtensionDataSourceArgs(
            name="ContainerInsightsExtension",
            extension_name="ContainerInsights",
            streams=[CONTAINER_INSIGHTS],
            extension_settings={
                "dataCollectionSettings": {
                    "interval": "1m",
                    "namespaceFilteringMode": "Off",
                    "enableContainerLogV2": True,
                }
            },
        )
        workspace = monitor.LogAnalyticsDestinationArgs(name=DESTINATION, workspace_resource_id=self.workspace_id)
        return monitor.DataCollectionRule(
            f"{self.name}-container-insights",
            **self.args.place.arguments,
            kind="Linux",
            data_sources=monitor.DataCollectionRuleDataSourcesArgs(extensions=[extension]),
            destinations=monitor.DataCollectionRuleDestinationsArgs(log_analytics=[workspace]),
            data_flows=[monitor.DataFlowArgs(streams=[CONTAINER_INSIGHTS], destinations=[DESTINATION])],
            opts=self.child,
        )
