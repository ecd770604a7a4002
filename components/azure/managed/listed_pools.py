"""Prevent a refresh from causing an update of an unchanged AKS cluster.

Azure lists every node pool in the cluster's `agentPoolProfiles`, and a refresh copies that list into the cluster's
inputs. The program names only the system pool there, so Pulumi would plan an update that appears to remove the others.

The property cannot always be ignored. The system pool could not change, and each update of the cluster would send the
other pools as they were at the last refresh. AKS rejects such a request once one of those pools is deleted.
"""

from collections.abc import Mapping
from typing import Any, Final

import pulumi

from kube_ha.components.azure.managed import running
from kube_ha.components.deployed import Outputs

POOLS: Final = "agentPoolProfiles"
PATH_INPUTS: Final = ("resourceGroupName", "resourceName")
USER_KEYS: Final = ("tags", "addonProfiles")
"""Mappings in which a key that only Azure has means that the program removed the key."""


def ignore_if_unchanged(live: Outputs) -> pulumi.ResourceTransform:
    """Return a transform that ignores the cluster's list of pools if the `live` cluster already matches the program."""

    async def transform(args: pulumi.ResourceTransformArgs) -> pulumi.ResourceTransformResult | None:
        inputs = pulumi.Output.from_input(args.props)
        if not await inputs.is_known() or not is_unchanged(await inputs.future() or {}, live):
            return None
        ignoring = pulumi.ResourceOptions.merge(args.opts, pulumi.ResourceOptions(ignore_changes=[POOLS]))
        return pulumi.ResourceTransformResult(args.props, ignoring)

    return transform


def is_unchanged(inputs: Mapping[str, Any], live: Outputs) -> bool:
    """Return whether a running cluster has every value of its inputs. Only its system pool is compared."""
    # After a failed update, Azure reports the requested values. Ignoring the pools would send their old values again.
    if {live.get("provisioningState"), running.system_pool(live).get("provisioningState")} & {"Failed", "Canceled"}:
        return False
    body = {name: value for name, value in inputs.items() if name not in PATH_INPUTS}
    return is_satisfied(body, {**live, POOLS: [running.system_pool(live)]})


def is_satisfied(wanted: Any, actual: Any, name: str = "") -> bool:
    """Return whether Azure's value matches an input. Azure adds defaults, omits empty values and reorders lists."""
    if name in USER_KEYS and set(wanted or ()) != set(actual or ()):
        return False
    if isinstance(wanted, Mapping):
        values = actual if isinstance(actual, Mapping) else {}
        return all(is_satisfied(wanted.get(key), values.get(key), key) for key in {*wanted, *USER_KEYS})
    if isinstance(wanted, list):
        items = list(actual or ())  # Azure returns a list of identities as a mapping.
        return len(wanted) == len(items) and all(any(is_satisfied(one, item) for item in items) for one in wanted)
    if isinstance(wanted, str) and wanted.startswith("/subscriptions/"):
        return wanted.lower() == str(actual).lower()
    return wanted is None or bool(wanted == actual) or (wanted is False and actual is None)
