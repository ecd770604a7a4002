"""The toolchain's cache of downloads and builds: once per user, shared by every clone.

<root>/tools/<name>-<version>/…   one folder per tool and version, complete or absent
<root>/bin/<binary>               links to the versions of the table: the folder to put on PATH
<root>/cni/<plugin>               links to the CNI plugins, which must not be on PATH
<root>/pulumi/                    PULUMI_HOME: provider plugins
<root>/go/                        Go's caches, if anything was built from source
<root>/lock                       held by the run that installs
"""

import os
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from kube_ha.toolchain import versions
from kube_ha.toolchain.platforms import here
from kube_ha.toolchain.release_tools import of_release
from kube_ha.toolchain.tool import Tool


class MissingToolError(Exception):
    """A binary was asked for that the toolchain has not installed yet."""


def root() -> Path:
    """The cache's root: `$XDG_CACHE_HOME/kube-ha`, or `~/.cache/kube-ha`. It may not exist yet."""
    base = os.environ.get("XDG_CACHE_HOME", "")
    # The XDG specification: a relative path is invalid and is ignored.
    return (Path(base) if base.startswith("/") else Path.home() / ".cache") / "kube-ha"


def bin_dir() -> Path:
    """The folder of links to put on PATH."""
    return root() / "bin"


def folder(tool: Tool) -> Path:
    """A tool's folder, whether it exists or not."""
    revision = f"-r{tool.revision}" if tool.revision > 1 else ""
    # Machines like this one run what the desk has.
    other = "" if tool.target == here() else f"-{tool.target}"
    return root() / "tools" / f"{tool.name}-{tool.version}{revision}{other}"


@contextmanager
def writing(path: Path) -> Iterator[Path]:
    """The path for writing a file that takes its place in one step: a reader sees the old one or the new one."""
    path.parent.mkdir(parents=True, exist_ok=True)
    fresh = path.with_suffix(".new")
    yield fresh
    fresh.replace(path)


def binary(name: str) -> Path:
    """The real path of the executable `name` (`kubelet`, `bridge`, …) in the version of the table.

    Raises:
        MissingToolError: it is not installed; the message says which command installs it.
    """
    places = [bin_dir() / name, root() / "cni" / name]
    other = next((tool for tool in of_release(versions.chosen.get()) if name in tool.binaries), None)
    if other is not None and other.machines is not None:  # of another version than the desk's
        places = [folder(other) / other.binaries[name]]
    for place in places:
        if place.exists():
            return place.resolve()
    raise MissingToolError(f"{name} is not in {places[0].parent}: run `{versions.command(name)}` first")


def pinned(name: str) -> Path:
    """Return the pinned build of an executable. Unlike `binary`, this is never a program from PATH.

    Raises:
        MissingToolError: the executable is not installed.
    """
    tool = next(tool for tool in versions.tools() if name in tool.binaries)
    path = folder(tool) / tool.binaries[name]
    if not path.exists():
        raise MissingToolError(f"{name} is not in {path.parent}: run `{tool.command}` first")
    return path.resolve()
