"""Each cloud's rules for the form and number of tags. Pure."""

from collections.abc import Mapping
from typing import Final

from kube_ha.components.platform_spec import Tagging
from kube_ha.components.registry import CLOUDS, Cloud

OURS: Final = "kube-ha"
"""How the keys of our own tags begin: by them machines and policies find what belongs to a cluster."""

MOST: Final = 40
"""Of 50 on AWS and Azure and 64 on Google Cloud; a machine has up to ten more of its own."""


TAGGING: Final[Mapping[Cloud, Tagging]] = {cloud: spec.tagging for cloud, spec in CLOUDS.items() if spec.tagging}


def check(cloud: Cloud, tags: Mapping[str, str]) -> None:
    """That this cloud takes all of these tags.

    Raises:
        ValueError: it does not, or one is ours.
    """
    if len(tags) > MOST:
        raise ValueError(f"tags: got {len(tags)}; accepted: up to {MOST}")
    taken = TAGGING[cloud]
    for key, value in tags.items():
        if key.startswith(OURS):
            raise ValueError(f"tags: got {key}: {value}; keys that begin with {OURS} are the program's own")
        if not (taken.key.fullmatch(key) and taken.value.fullmatch(value)):
            raise ValueError(f"tags: got {key}: {value}; {taken.accepted}")
