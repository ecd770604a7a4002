"""Convert a dashboard to the format of Google Cloud Monitoring."""

from typing import Any, Final

from kube_ha.monitoring.dashboards import Dashboard, Panel

VARIABLE: Final = "cluster"
SELECTED_CLUSTER: Final = "${cluster}"
"""Dashboard variable that expands to a PromQL label matcher for the cluster that the viewer has selected."""
UNITS: Final = {"percentunit": "10^2.%", "reqps": "1/s", "s": "s", "short": "1"}
"""Maps each Grafana unit ID to the same unit in Google Cloud Monitoring (`MetricDescriptor.unit`)."""


def dashboard(definition: Dashboard) -> dict[str, Any]:
    """Convert a dashboard definition to the JSON document that `gcloud monitoring dashboards create` accepts."""
    return {
        "displayName": f"kube-ha / {definition.title}",
        "dashboardFilters": [{"filterType": "RESOURCE_LABEL", "labelKey": VARIABLE, "templateVariable": VARIABLE}],
        "gridLayout": {"columns": "2", "widgets": [widget(panel) for panel in definition.panels]},
    }


def widget(panel: Panel) -> dict[str, Any]:
    lines = [
        {
            "plotType": "LINE",
            "timeSeriesQuery": {"prometheusQuery": query, "unitOverride": UNITS[panel.unit]},
            **({} if "{{" in legend else {"legendTemplate": legend}),
        }
        for legend, query in panel.queries.items()
    ]
    return {"title": panel.title, "xyChart": {"dataSets": lines}}
