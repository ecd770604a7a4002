"""The Debian images that the emulator offers."""

from enum import IntEnum
from typing import Final

from kube_ha.toolchain.platforms import host_platform

SUITES: Final = {12: "bookworm", 13: "trixie"}
NEWEST_DAYS: Final = 7
OLD_DAYS: Final = 200


class Fault(IntEnum):
    """The fault of a custom image. The value is the image's age in days."""

    NO_AWS_CLI = 11
    NO_JOIN = 12
    CLOSED_KUBELET_PORT = 13


def faulty_image_id(fault: Fault) -> str:
    return image_id(max(SUITES), host_platform().architecture, fault)


def image_id(release: int, architecture: str = "amd64", days: int = NEWEST_DAYS) -> str:
    """Return the ID of the image that is `days` old."""
    return f"ami-deb{release}{int(architecture == 'arm64')}{days:011}"


def suite_of(image: str) -> str:
    return SUITES[int(image.removeprefix("ami-deb")[:2])]
