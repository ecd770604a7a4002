"""Convert lists of subnet IDs, such as the outputs of `awsx.ec2.Vpc`, to maps from zone to subnet."""

from collections.abc import Mapping
from functools import cache
from typing import Any

import pulumi
import pulumi_aws as aws

from kube_ha.components import providers
from kube_ha.components.inputs import NETWORK, SUBNETS, setting_error, value_at
from kube_ha.platforms.platform_spec import UNKNOWN
from kube_ha.settings import provider as provider_settings
from kube_ha.settings.stack import NAMESPACE, load
from kube_ha.settings.text.config_text import config_text


def assign_zones(name: str, settings: dict[str, Any], previous: Mapping[str, Any], parent: pulumi.Resource) -> None:
    """Replace the lists in `settings`. Without `zones`, use as many of the subnets' zones as the scenario needs."""
    existing = value_at(settings, NETWORK)
    keys = settings.keys() & {"cloud", "controlPlane", "scenario", "region", "zones"}
    basics = load({f"{NAMESPACE}:{key}": config_text(settings[key]) for key in keys})

    @cache
    def options() -> pulumi.InvokeOptions:
        child = pulumi.ResourceOptions(parent=parent)
        arguments = provider_settings.configured_arguments("aws", aws.ProviderArgs, {"region"})
        provider = providers.callers_provider(child, "aws")
        return pulumi.InvokeOptions(
            provider=provider or aws.Provider(f"{name}-subnets", region=basics.region, **arguments, opts=child)
        )

    for path in SUBNETS:
        if not isinstance(ids := existing.get(path[-1]), list):
            continue
        if not all(isinstance(id_, str) and id_ for id_ in ids):
            raise setting_error(path, "expected subnet IDs, such as the output `private_subnet_ids` of awsx.ec2.Vpc")
        if any(UNKNOWN in id_ for id_ in ids):
            by_zone = {zone: f"{UNKNOWN}-{zone}" for zone in settings.get("zones", basics.used_zones)}
        else:
            # If a zone has several subnets, the subnet in use comes first, and then the first in the list.
            by_zone, in_use = {}, (value_at(previous, path) or {}).values()
            for id_ in sorted(ids, key=lambda id_: id_ not in in_use):
                by_zone.setdefault(aws.ec2.get_subnet(id=id_, opts=options()).availability_zone, id_)
        existing[path[-1]] = by_zone
        if by_zone:
            kept = previous.get("zones", [])
            zones = list(dict.fromkeys([*kept, *sorted(by_zone)]))
            settings.setdefault("zones", zones[: max(len(kept), len(basics.used_zones))])
