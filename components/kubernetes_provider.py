"""Keep pulumi-kubernetes from replacing a cluster's applications.

That provider takes another endpoint or CA for another cluster, and replaces all of its resources, including Namespaces
and volume claims. A `clusterIdentifier` that an earlier update has saved prevents this.
"""

from collections.abc import Mapping
from importlib import import_module
from typing import Any, Final

import pulumi
import yaml

from kube_ha.components.running_cluster import reveal

TYPE: Final = "pulumi:providers:kubernetes"


def create(name: str, opts: pulumi.ResourceOptions, **arguments: Any) -> pulumi.ProviderResource:
    try:
        sdk = import_module("pulumi_kubernetes")
    except ModuleNotFoundError:
        raise pulumi.RunError(
            f"cluster {name}: `kubernetes_provider` needs pulumi-kubernetes. Run `pip install 'kube-ha[kubernetes]'`."
        ) from None
    provider: pulumi.ProviderResource = sdk.Provider(name, **arguments, opts=opts)
    return provider


def cluster_entry(kubeconfig: Any) -> dict[str, Any]:
    """Return the endpoint and the CA of a kubeconfig. The result is empty for any other value, such as a path."""
    try:
        return dict(yaml.safe_load(str(kubeconfig))["clusters"][0]["cluster"])
    except yaml.YAMLError, LookupError, TypeError, ValueError:
        return {}


async def warn_about_own_providers(
    state: Mapping[str, Any], before: Any, kubeconfig: pulumi.Output[str], component: pulumi.Resource
) -> None:
    """Name the deployed providers that use the cluster's previous kubeconfig `before` without an identifier."""
    providers = {urn: reveal(item["outputs"]) for urn, item in state.items() if item["type"] == TYPE}
    for urn, outputs in providers.items():
        old = cluster_entry(reveal(before))
        if outputs.get("clusterIdentifier") or not old or cluster_entry(outputs.get("kubeconfig")) != old:
            continue
        effect = f"replace all resources of the Kubernetes provider {urn.split('::', 3)[-1]}"
        remedy = "pass `cluster_identifier=cluster.cluster_identifier` to that provider"
        if cluster_entry(await kubeconfig.future()) == old:
            pulumi.info(f"A later change of the endpoint or a CA would {effect}. To prevent that, {remedy}.", component)
        else:
            pulumi.warn(
                f"This update may change the cluster's endpoint or CA, and would then {effect}, including Namespaces"
                f" and volume claims. First {remedy}, in an update without other changes.",
                component,
            )
