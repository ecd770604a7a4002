"""Pulumi program that registers the resources described in the JSON file $REPLAYED (see programs.py)."""

import json
import os
from pathlib import Path
from typing import Any

import pulumi

specs: dict[str, Any] = json.loads(Path(os.environ["REPLAYED"]).read_text())
created: dict[str, Any] = {}


class Component(pulumi.ComponentResource):
    """Component that imitates a control plane, with its declaration as inputs."""

    def __init__(self, kind: str, name: str, declared: dict[str, Any], opts: pulumi.ResourceOptions) -> None:
        super().__init__(kind, name, declared, opts)
        self.register_outputs({"zones": declared.get("zones")})


def resource(key: str) -> Any:
    """Return the resource with this key, and create it on first use."""
    if key not in created:
        spec = specs[key]
        parent = resource(spec["parent"]) if spec["parent"] else None
        options = pulumi.ResourceOptions(parent=parent, protect=spec["protect"])
        resource_class = Component if spec["type"].startswith("kube-ha:") else pulumi.CustomResource
        created[key] = resource_class(spec["type"], spec["name"], resolved(spec["properties"]), options)
    return created[key]


def resolved(value: Any) -> Any:
    """Return `value` with each reference replaced by the resource's ID."""
    if isinstance(value, dict):
        return resource(value["$id"]).id if "$id" in value else {key: resolved(item) for key, item in value.items()}
    return [resolved(item) for item in value] if isinstance(value, list) else value


for resource_key in specs:
    resource(resource_key)
