"""Keep the outputs that Azure never changes known in a preview.

In the preview of an update, pulumi-azure-native reports every computed output as unknown, except for the name and the
location. A changed tag would then make an identity's principal ID unknown. Pulumi would plan to replace its role
assignments, and through them the cluster.
"""

from typing import Any

import pulumi

from kube_ha.components.deployed import Deployed


def unchanging(
    resource: pulumi.CustomResource, path: str, output: pulumi.Output[str], deployed: Deployed
) -> pulumi.Output[str]:
    """Return `output`. In a preview, return its deployed value instead, unless the resource is new or replaced.

    Args:
        path: Dotted path of the output in the Pulumi state, such as `identity.principalId`.
    """
    value: Any = deployed.outputs(resource.pulumi_resource_type, resource.pulumi_resource_name)
    for name in path.split("."):
        value = (value or {}).get(name)
    if not isinstance(value, str) or not pulumi.runtime.is_dry_run():
        return output
    # The ID is known only if the resource stays.
    return resource.id.apply(lambda _: value)
