"""The Pulumi resources of the provider `hosts` (`kube_ha/hosts/provider/kinds.py`)."""

from collections.abc import Mapping
from typing import Any, Final

import pulumi

HOST: Final = "hosts:index:Host"
ROLLOUT: Final = "hosts:index:Rollout"
STORE_OBJECT: Final = "hosts:index:StoreObject"


class HostsResource(pulumi.CustomResource):
    revision: pulumi.Output[str]
    """A value that is different after each update of the resource."""

    def __init__(self, type_: str, name: str, inputs: Mapping[str, Any], opts: pulumi.ResourceOptions) -> None:
        super().__init__(type_, name, {**inputs, "revision": None}, opts)
