"""Convert dashboards to the formats of Grafana and of the VictoriaMetrics UI."""

from collections.abc import Iterator
from typing import Any, Final

from kube_ha.monitoring.dashboards import Dashboard, Panel

SCHEMA: Final = 39
"""Version of the dashboard JSON schema, as used by Grafana 10.4. A newer Grafana migrates the dashboard on load."""
WIDTH: Final = 24
HEIGHT: Final = 8
SOURCE: Final = {"type": "prometheus", "uid": "${source}"}
"""Reference to the Prometheus data source that the viewer selects at the top of a Grafana dashboard."""


def dashboard(definition: Dashboard) -> dict[str, Any]:
    """Convert a dashboard definition to Grafana's JSON format, for manual import or for a dashboard ConfigMap."""
    return {
        "uid": f"kube-ha-{definition.name}",
        "title": f"kube-ha / {definition.title}",
        "tags": ["kube-ha"],
        "schemaVersion": SCHEMA,
        "refresh": "30s",
        "time": {"from": "now-1h", "to": "now"},
        "templating": {
            "list": [{"name": "source", "label": "Data source", "type": "datasource", "query": "prometheus"}]
        },
        "links": [{"type": "dashboards", "tags": ["kube-ha"], "title": "kube-ha", "asDropdown": True}],
        "panels": [{**panel, "id": number} for number, panel in enumerate(panels(definition), 1)],
    }


def panels(definition: Dashboard) -> Iterator[dict[str, Any]]:
    y = 0
    for title, row in definition.rows.items():
        yield {"type": "row", "title": title, "gridPos": {"x": 0, "y": y, "w": WIDTH, "h": 1}, "panels": []}
        width = WIDTH // len(row)
        for number, panel in enumerate(row):
            yield {**graph(panel), "gridPos": {"x": number * width, "y": y + 1, "w": width, "h": HEIGHT}}
        y += 1 + HEIGHT


def graph(panel: Panel) -> dict[str, Any]:
    return {
        "type": "timeseries",
        "title": panel.title,
        "description": panel.description,
        "datasource": SOURCE,
        "fieldConfig": {"defaults": {"unit": panel.unit, "min": 0}, "overrides": []},
        "targets": [
            {"refId": chr(ord("A") + number), "expr": query, "legendFormat": legend, "datasource": SOURCE}
            for number, (legend, query) in enumerate(panel.queries.items())
        ],
    }


UNITS: Final = {
    **dict.fromkeys(("short", "percentunit"), ""),
    **dict.fromkeys(("bytes", "decbytes"), "B"),
    "Bps": "B/s",
    "currencyUSD": "US$",
    "reqps": "requests/s",
    "wps": "writes/s",
}
"""Maps each Grafana unit ID to the text that the VictoriaMetrics UI prints after a number."""


def vmui(definition: Dashboard) -> dict[str, Any]:
    """Return a dashboard for the VictoriaMetrics UI, which `kube-ha monitor` opens.

    All panels are in one row, because the UI collapses every row except the first.
    """
    panels = [
        {
            "title": panel.title,
            "description": panel.description,
            "unit": UNITS.get(panel.unit, panel.unit),
            "expr": list(panel.queries.values()),
            "alias": list(panel.queries),
            "width": 12 // len(row),
        }
        for row in definition.rows.values()
        for panel in row
    ]
    return {"title": definition.title, "rows": [{"title": definition.title, "panels": panels}]}
