"""Target platforms of programs: the workstation that runs Pulumi, or the machines of a cloud."""

import platform
from dataclasses import dataclass
from typing import Final

ARCHITECTURES: Final = {"x86_64": "amd64", "amd64": "amd64", "aarch64": "arm64", "arm64": "arm64"}
"""Architecture names of Go, OCI and Debian, by the names that operating systems report."""


@dataclass(frozen=True)
class Platform:
    """An operating system and an architecture, with Go's names."""

    system: str
    architecture: str

    def __str__(self) -> str:
        return f"{self.system}-{self.architecture}"


def host_platform() -> Platform:
    machine = platform.machine()
    return Platform(platform.system().lower(), ARCHITECTURES.get(machine, machine))
