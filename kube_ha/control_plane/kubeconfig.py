"""Generate a kubeconfig for one cluster and any kind of user."""

import json
from collections.abc import Mapping
from typing import Any


def render(name: str, server: str, ca_data: str | None, user: Mapping[str, Any]) -> str:
    """Return the kubeconfig as JSON, which is also valid YAML.

    Args:
        name: Name of the cluster, user and context.
        server: URL of the API.
        ca_data: Base64 CA certificates that verify the API server, or None to use the system's CAs.
        user: Credentials, or the command that gets them.
    """
    ca_fields = {"certificate-authority-data": ca_data} if ca_data else {}
    document = {
        "apiVersion": "v1",
        "kind": "Config",
        "clusters": [{"name": name, "cluster": {"server": server, **ca_fields}}],
        "users": [{"name": name, "user": user}],
        "contexts": [{"name": name, "context": {"cluster": name, "user": name}}],
        "current-context": name,
    }
    return json.dumps(document, indent=2) + "\n"
