"""Convert a dashboard to the format of Google Cloud Monitoring."""

from typing import Any, Final

from kube_ha.monitoring.dashboards import Dashboard, Panel

VARIABLE: Final = "cluster"
SELECTED_CLUSTER: Final = "${cluster}"
"""Query matcher for the cluster that the viewer selects at the top of the page."""
UNITS: Final = {"percentunit": "10^2.%", "reqps": "1/s", "s": "s", "short": "1"}
"""Map from Grafana units to MetricDescriptor units."""


def dashboard(definition: Dashboard) -> dict[str, Any]:
    """Return the input for `gcloud monitoring dashboards create`."""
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
