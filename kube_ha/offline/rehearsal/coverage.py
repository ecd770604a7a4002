"""A rehearsal's coverage: which types were checked how, and what the emulator lets pass."""

from collections import Counter
from collections.abc import Mapping, Sequence
from typing import Any, Final

from kube_ha.offline.plugins.aws.kinds import KINDS

ALWAYS: Final = (
    "conditions of IAM policies; and the engine's requests are the account owner's, which nobody judges",
    "quotas and capacity of an account",
    "differences of properties in a refresh: it finds only what is gone",
    "Debian's public image parameter: another image of the emulator's stands for it",
)

NOT_ENFORCED: Final = (
    *ALWAYS,
    "health of targets: every machine is healthy, so `up` never waits for one to answer",
    "machines: they exist, and boot nothing (BOOT=1 starts those of self-managed stacks)",
)

NOT_BOOTED: Final = (
    *ALWAYS,
    "what a container lacks of a machine: a kernel, udev, a root that grows, and a clock of its own",
    "Debian's mirror and the registries of images: workers get nftables, pause and kube-proxy from a folder",
)
"""The same where machines boot."""


def checked(resources: Sequence[Mapping[str, Any]]) -> dict[str, list[tuple[str, int]]]:
    """How → types and how many of each."""
    counted = Counter(found["type"] for found in resources if found["type"] in KINDS)
    ways: dict[str, list[tuple[str, int]]] = {
        "carried out on the emulator, each request held against AWS's own service model": [],
        "held against AWS's own service model only: the emulator lacks it": [],
    }
    carried_out, modelled = ways.values()
    for kind, count in sorted(counted.items()):
        (carried_out if KINDS[kind].emulated else modelled).append((kind, count))
    return ways
