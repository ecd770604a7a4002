"""Find tools on PATH and check their versions."""

import os
import shutil
import subprocess
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from pathlib import Path

from kube_ha.toolchain import cache
from kube_ha.toolchain.tools.tool import DebianPackage, Match, Tool, extract_version, is_acceptable_version

# Debian leaves these out of an ordinary user's PATH.
SYSTEM_FOLDERS = ("/usr/local/sbin", "/usr/sbin", "/sbin")


@dataclass(frozen=True)
class FoundTool:
    """A tool that was found on PATH in an acceptable version. `version` is empty if the version was not checked."""

    binaries: Mapping[str, Path]
    version: str


class UnsuitableToolError(Exception):
    """The tool is not on PATH, or its version is not suitable."""


def search_path() -> str:
    """Return the search path for tools that the user has installed.

    This is PATH without the `bin` directory of kube-ha's tool cache, and with the system's sbin directories added.
    """
    toolchain_bin = cache.bin_dir()
    folders = [
        folder for folder in os.environ.get("PATH", "").split(os.pathsep) if folder and Path(folder) != toolchain_bin
    ]
    return os.pathsep.join([*folders, *(folder for folder in SYSTEM_FOLDERS if folder not in folders)])


def printed_version(command: list[str]) -> str | None:
    """Run a command and return the version that it prints, or None if it prints no version within 10 s."""
    try:
        result = subprocess.run(command, capture_output=True, text=True, timeout=10, check=False, errors="replace")
    except OSError, subprocess.TimeoutExpired:
        return None
    return extract_version(result.stdout) or extract_version(result.stderr)


def find(tool: Tool, get_version: Callable[[list[str]], str | None] = printed_version) -> FoundTool:
    """Find a tool on PATH.

    Raises:
        UnsuitableToolError: The tool is missing, or its version is not suitable.
    """
    if tool.match is Match.NEVER:
        raise UnsuitableToolError(f"{tool.name} is never taken from PATH, because kube-ha uses only its pinned build")
    for file in (file for way in tool.install_methods if isinstance(way, DebianPackage) for file in way.files):
        if not Path(file).exists():
            raise UnsuitableToolError(f"{tool.name} needs {file}, which does not exist")
    first = next(iter(tool.binaries))
    paths = {first: find_executable(first)}
    for name in [*tool.binaries, *tool.required_siblings]:
        paths[name] = find_executable(name) if tool.match is Match.ANY else find_sibling(paths[first], name)
    version = None if tool.match is Match.ANY else get_version([str(paths[first]), *tool.version_args])
    if not is_acceptable_version(tool, version):
        raise UnsuitableToolError(
            f"{paths[first]} has version {version or '(unknown)'}, but kube-ha needs {acceptable_versions(tool)}"
        )
    return FoundTool(binaries={name: paths[name] for name in tool.binaries}, version=version or "")


def acceptable_versions(tool: Tool) -> str:
    return f"{tool.match} {tool.version}" if tool.match is not Match.ANY else Match.ANY.value


def find_executable(name: str) -> Path:
    path = shutil.which(name, path=search_path())
    if path is None:
        raise UnsuitableToolError(f"{name} not found on PATH")
    return Path(path)


def find_sibling(first: Path, name: str) -> Path:
    """Return the path of the executable `name` in the same directory as the executable `first`.

    If `first` is a symbolic link, the directory of its target is searched too.
    """
    for folder in (first.parent, first.resolve().parent):
        if os.access(folder / name, os.X_OK):
            return folder / name
    raise UnsuitableToolError(f"{name} not found in the same directory as {first}")
