"""The agent's adapters. A cloud's adapter is imported only on that cloud's machines."""

from typing import Final

from kube_ha.node import platforms
from kube_ha.node.agent.cloud import Cloud

CLOUDS: Final = tuple(platforms.PLATFORMS)


class UnknownCloudError(ValueError):
    """The machine document names a cloud that the agent does not know."""


def connect(cloud: str, bucket: str) -> Cloud:
    """Return a cloud's adapter, for the cluster's bucket."""
    adapter = platforms.named(cloud).connect
    if adapter is None:
        raise UnknownCloudError(f"cloud: {cloud!r} is not known to this agent; it knows {', '.join(CLOUDS)}")
    return adapter(bucket)
