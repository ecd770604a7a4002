"""Platform definition for the user's own servers. The implementation is in `kube_ha/node/hosts/`."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Final

from kube_ha.node.base.cloud import Cloud
from kube_ha.node.base.platform_spec import Platform
from kube_ha.node.hosts import layout

if TYPE_CHECKING:
    from kube_ha.node.base.step import Step


def connect(bucket: str) -> Cloud:
    from kube_ha.node.hosts import adapter, release

    return adapter.Hosts(release.Release.read(layout.CURRENT))


def adapt_steps(common: Sequence[Step]) -> Sequence[Step]:
    from kube_ha.node.hosts import steps

    return tuple(steps.adapt(common))


PLATFORM: Final = Platform(
    connect=connect,
    # The key of an uploaded file is artifacts/<sha256>/<name>.
    fetch=(
        f'{{ cp "{layout.WORKER_OBJECTS}/$KEY" "$FILE" 2>/dev/null'
        f' || cp "{layout.FILES}/$(echo "$KEY" | cut -d/ -f2)" "$FILE"; }}'
    ),
    worker_boot=f"""\
TOKEN=$(cat {layout.WORKER_OBJECTS}/hosts/join-token)
PROVIDER_ID=hosts:///$(uname -n)
""",
    region=lambda zone: "hosts",
    # The timings of kube-ha's own HAProxy.
    health_check=(0.5, 3),
    adapt_steps=adapt_steps,
    programs=("hosts", "workers"),
    updates_in_place=True,
    hostname_can_change=True,
    routes_service_addresses=True,
    has_virtual_address=True,
)
