"""Render the kubeconfig of a GKE cluster. The kubeconfig uses the user's Google credentials."""

from typing import Any, Final

from kube_ha.control_plane import kubeconfig

PLUGIN: Final = "gke-gcloud-auth-plugin"
INSTALL_HINT: Final = (
    f"`gcloud components install {PLUGIN}`, or the package google-cloud-cli-{PLUGIN} where gcloud came as one"
)


def render(name: str, endpoint: str, ca_certificate: str | None) -> str:
    """Return a kubeconfig without credentials. Google's kubectl plugin fetches a token for each use.

    Args:
        name: Name of the cluster in the kubeconfig.
        endpoint: URL of the API.
        ca_certificate: Base64-encoded CA certificate, or None for the publicly trusted DNS endpoint.
    """
    user: dict[str, Any] = {
        "apiVersion": "client.authentication.k8s.io/v1beta1",
        "command": PLUGIN,
        "installHint": f"install {PLUGIN}: {INSTALL_HINT}",
        "provideClusterInfo": True,
        "interactiveMode": "IfAvailable",
    }
    return kubeconfig.render(name, endpoint, ca_certificate, {"exec": user})
