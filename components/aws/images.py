"""Debian's official images on EC2. Makes no API calls."""

import re
from typing import Final

from kube_ha.settings.state.records import Saved

RELEASES: Final = (12, 13)
"""The Debian releases that machines can run, oldest first."""
SAVED_RELEASE: Final = "debianRelease"
"""Key under which the stack's state saves the Debian release of the stack's first update."""

OWNER: Final = "136693071363"
"""ID of the AWS account that publishes Debian's images."""
NAME: Final = re.compile(r"debian-(?P<release>\d+)-(?:amd64|arm64)-.*")

OLD_IMAGE_DAYS: Final = 90
"""Age at which an image causes a warning. Debian publishes an image with each point release, every two months."""


def parameter(release: int, architecture: str) -> str:
    """Return the name of the public SSM parameter that holds the ID of a release's newest image."""
    return f"/aws/service/debian/release/{release}/latest/{architecture}"


def default_release(saved: Saved) -> int:
    """Return the newest release for a new stack, and otherwise the release that the stack started with."""
    return int(saved.get(SAVED_RELEASE, RELEASES[0] if saved else RELEASES[-1]))
