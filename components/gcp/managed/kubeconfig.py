"""How kubectl reaches a GKE cluster: by whoever runs it, as Google's IAM knows them. Pure."""

from typing import Any, Final

from kube_ha.control_plane import kubeconfig

PLUGIN: Final = "gke-gcloud-auth-plugin"
HOW_TO_GET: Final = (
    f"`gcloud components install {PLUGIN}`, or the package google-cloud-cli-{PLUGIN} where gcloud came as one"
)


def render(name: str, endpoint: str, authority: str | None) -> str:
    """A kubeconfig without a credential in it: Google's plugin for kubectl gets one each time.

    Args:
        name: of the cluster in the kubeconfig.
        endpoint: URL of the API.
        authority: its certificate in base64; none of the DNS endpoint, whose own one everybody trusts.
    """
    user: dict[str, Any] = {
        "apiVersion": "client.authentication.k8s.io/v1beta1",
        "command": PLUGIN,
        "installHint": f"install {PLUGIN}: {HOW_TO_GET}",
        "provideClusterInfo": True,
        "interactiveMode": "IfAvailable",
    }
    return kubeconfig.render(name, endpoint, authority, {"exec": user})
