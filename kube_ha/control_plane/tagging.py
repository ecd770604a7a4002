"""Validate the format and number of tags for each cloud."""

from collections.abc import Mapping
from typing import Final

from kube_ha.components.platform_spec import Tagging
from kube_ha.components.registry import CLOUDS, Cloud

RESERVED_PREFIX: Final = "kube-ha"
"""Prefix of kube-ha's own tag keys. Machines and policies use these tags to find a cluster's resources."""

MAX_TAGS: Final = 40
"""Maximum number of user tags. AWS and Azure allow 50 and Google Cloud 64, and kube-ha adds up to 10."""


TAGGING: Final[Mapping[Cloud, Tagging]] = {cloud: spec.tagging for cloud, spec in CLOUDS.items() if spec.tagging}


def check(cloud: Cloud, tags: Mapping[str, str]) -> None:
    if len(tags) > MAX_TAGS:
        raise ValueError(f"tags: got {len(tags)}; accepted: up to {MAX_TAGS}")
    rules = TAGGING[cloud]
    for key, value in tags.items():
        if key.startswith(RESERVED_PREFIX):
            raise ValueError(f"tags: got {key}: {value}; keys that start with {RESERVED_PREFIX} are reserved")
        if not (rules.key.fullmatch(key) and rules.value.fullmatch(value)):
            raise ValueError(f"tags: got {key}: {value}; {rules.accepted}")
