"""The coverage of an emulated run on AWS: how each resource type is checked, and which behavior is not tested."""

from collections import Counter
from collections.abc import Mapping, Sequence
from typing import Any, Final

from tests.emulation.providers.aws.kinds import KINDS

ALWAYS: Final = (
    "IAM policy conditions, and permissions for Pulumi's own requests, which use the account owner's credentials",
    "account quotas and capacity",
    "changes that the cloud makes by itself, and that a refresh would find",
    "Debian's public image parameter: the emulator substitutes another image",
)

NOT_ENFORCED: Final = (
    *ALWAYS,
    "target health: every machine counts as healthy, so `up` never waits for one",
    "machines: they exist as records but do not boot (--boot starts the machines of a self-managed stack)",
)

NOT_ENFORCED_WHEN_BOOTED: Final = (
    *ALWAYS,
    "machine features that a container lacks: its own kernel and clock, udev, and a resizable root disk",
    "image registries: the EBS driver and the test application come from a local directory",
)


def checked(resources: Sequence[Mapping[str, Any]]) -> dict[str, list[tuple[str, int]]]:
    """Return the resource types and their counts, grouped by how they were checked."""
    counts = Counter(resource["type"] for resource in resources if resource["type"] in KINDS)
    by_method: dict[str, list[tuple[str, int]]] = {
        "created in the emulator, with each request validated against the AWS service model": [],
        "only validated against the AWS service model (not supported by the emulator)": [],
    }
    emulated, validated = by_method.values()
    for kind, count in sorted(counts.items()):
        (emulated if KINDS[kind].emulated else validated).append((kind, count))
    return by_method
