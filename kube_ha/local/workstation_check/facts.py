"""Collect the facts about this host that the host check evaluates."""

import gzip
import os
import platform
import re
import shutil
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from kube_ha.local.linux import cgroups
from kube_ha.toolchain import cache
from kube_ha.toolchain.tools import on_path, versions
from kube_ha.toolchain.tools.tool import DebianPackage

KERNEL_FEATURES: Final = {
    "overlay": "OVERLAY_FS",
    "br_netfilter": "BRIDGE_NETFILTER",
    "bridge": "BRIDGE",
    "veth": "VETH",
    "tun": "TUN",
    "loop": "BLK_DEV_LOOP",
    "ext4": "EXT4_FS",
    "nf_tables": "NF_TABLES",
    "nf_conntrack": "NF_CONNTRACK",
    "nf_nat": "NF_NAT",
}
"""Maps the name of each required kernel module to its build option, without the `CONFIG_` prefix."""


@dataclass(frozen=True, kw_only=True)
class Facts:
    """State of a host. The defaults describe a host that meets all requirements."""

    system: str = "Linux"
    architecture: str = "x86_64"
    distributions: tuple[str, ...] = ("debian",)
    """Names of the host's Linux distribution and its relatives: `ID` and `ID_LIKE` from /etc/os-release."""
    kernel: str = ""
    is_root: bool = True
    missing_modules: tuple[str, ...] = ()
    missing_controllers: tuple[str, ...] = ()
    cgroups_writable: bool = True
    missing_packages: tuple[str, ...] = ()
    """Debian names of the required packages that are not installed."""
    memory_mb: int = 1 << 20
    disk_mb: int = 1 << 20
    """Free space in MiB on the file system that holds kube-ha's cache directory."""
    cache: Path = Path()
    has_image: bool = False
    is_running: bool = False
    """Whether the stack's machines already run on this host.

    If so, the host needs no additional free memory for them.
    """


def collect(stack: str) -> Facts:
    if platform.system() != "Linux":
        return Facts(system=platform.system())
    available = re.search(r"^MemAvailable: +(\d+)", Path("/proc/meminfo").read_text(), re.MULTILINE)
    existing = next(folder for folder in (cache.root(), *cache.root().parents) if folder.exists())
    hierarchies = cgroups.hierarchies()
    return Facts(
        architecture=platform.machine(),
        distributions=distributions(),
        kernel=platform.release(),
        is_root=os.geteuid() == 0,
        missing_modules=missing_modules(platform.release()),
        missing_controllers=cgroups.missing_controllers(),
        cgroups_writable=not any(os.statvfs(path).f_flag & os.ST_RDONLY for path in hierarchies),
        missing_packages=missing_packages(),
        memory_mb=int(available[1]) // 1024 if available else Facts.memory_mb,
        disk_mb=shutil.disk_usage(existing).free >> 20,
        cache=cache.root(),
        has_image=(cache.root() / "artifacts.json").exists(),
        is_running=bool(cgroups.names(f"kha-{stack}.")),
    )


def distributions() -> tuple[str, ...]:
    try:
        release = platform.freedesktop_os_release()
    except OSError:
        return ("linux",)
    return (release["ID"], *release.get("ID_LIKE", "").split())


def missing_modules(
    release: str, root: Path = Path("/"), features: Mapping[str, str] = KERNEL_FEATURES
) -> tuple[str, ...]:
    configuration = kernel_configuration(release, root)
    indexes = [root / "lib/modules" / release / name for name in ("modules.dep", "modules.builtin")]
    listed = "".join(index.read_text() for index in indexes if index.exists())
    if not configuration and not listed:
        return ()  # Some containers have no kernel information. If a module is missing, the machine reports it at boot.
    installed = {name.replace("-", "_") for name in re.findall(r"([\w-]+)\.ko\b", listed)}
    return tuple(
        module
        for module, option in features.items()
        if module not in installed
        and f"CONFIG_{option}=y" not in configuration
        and not (root / "sys/module" / module).exists()
    )


def kernel_configuration(release: str, root: Path) -> set[str]:
    with suppress(OSError):
        return set(gzip.decompress((root / "proc/config.gz").read_bytes()).decode().splitlines())
    with suppress(OSError):
        return set((root / f"boot/config-{release}").read_text().splitlines())
    return set()


def missing_packages() -> tuple[str, ...]:
    needed = (tool for tool in versions.TOOLS if not tool.on_demand and tool.name not in versions.TEST_ONLY_TOOLS)
    path = on_path.search_path()
    return tuple(
        source.package
        for tool in needed
        for source in tool.install_methods
        if isinstance(source, DebianPackage) and not all(shutil.which(name, path=path) for name in tool.binaries)
    )
