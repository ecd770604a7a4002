"""The agent's Python dependencies for the machines of a cloud, its SDK among them: an artifact of its own.

Machines of the local cloud have theirs in their image; those of a cloud fetch this from the stack's bucket.
"""

import hashlib
import sys
from collections.abc import Mapping
from pathlib import Path
from typing import Final

from kube_ha.places import shipped
from kube_ha.toolchain import cache
from kube_ha.toolchain.artifacts import Artifact
from kube_ha.toolchain.image import libraries
from kube_ha.toolchain.packages import wheels_for
from kube_ha.toolchain.platforms import here
from kube_ha.toolchain.progress import step

LOCK_FILE: Final = shipped("requirements.lock")

SDKS: Final[Mapping[str, tuple[str, ...]]] = {"aws": ("boto3",)}
"""Cloud → what its agent imports beside what every agent does."""

ROLES: Final = ("master", "member")


def build(cloud: str, architecture: str = "") -> Artifact:
    """The libraries for machines of an architecture (default: this machine's), got if they are not there.

    Raises:
        WayError: the packages could not be installed.
    """
    architecture = architecture or here().architecture
    archive = place(cloud, architecture)
    if not archive.exists():
        with step(f"Python libraries of the agent for {architecture}"), cache.writing(archive) as fresh:
            libraries.write(requirements(cloud), fresh, wheels_for(architecture))
    digest = libraries.fingerprint(archive)
    return Artifact(
        name=f"agent-libraries-{cloud}",
        version=digest[:12],
        source=archive,
        sha256=digest,
        path=f"/opt/kube-ha/libraries/{digest}",
        executable=False,
        roles=ROLES,
    )


def place(cloud: str, architecture: str) -> Path:
    """The archive's path, named by its inputs."""
    inputs = hashlib.sha256(f"{requirements(cloud)}{wheels_for(architecture)}".encode()).hexdigest()
    return cache.root() / "libraries" / f"{cloud}-{inputs[:16]}.tar"


def requirements(cloud: str) -> str:
    """The part of the lock file that its agent needs."""
    return libraries.locked(LOCK_FILE.read_text(), (*libraries.REQUIRED, *SDKS[cloud]))


if __name__ == "__main__":
    for name in sys.argv[1:] or SDKS:
        print(build(name).source)
