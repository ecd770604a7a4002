"""Target platforms of programs: the workstation that runs Pulumi, or the machines of a cloud."""

import platform
from dataclasses import dataclass
from typing import Final

ARCHITECTURES: Final = {"x86_64": "amd64", "amd64": "amd64", "aarch64": "arm64", "arm64": "arm64"}
"""Maps CPU architecture names from `uname -m`, such as x86_64, to the names in Go, OCI and Debian, such as amd64."""


@dataclass(frozen=True)
class Platform:
    """An operating system and a CPU architecture, named as in Go, such as `linux` and `amd64`."""

    system: str
    architecture: str

    def __str__(self) -> str:
        return f"{self.system}-{self.architecture}"


def host_platform() -> Platform:
    machine = platform.machine()
    return Platform(platform.system().lower(), ARCHITECTURES.get(machine, machine))
