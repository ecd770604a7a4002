"""Installs tools into the cache: the official download if its host is reachable, otherwise a substitute."""

import time
from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass, replace
from pathlib import Path

from kube_ha.offline.tools import go_build
from kube_ha.toolchain import cache, download, image_files, on_path, packages, store, versions
from kube_ha.toolchain.fetcher import Fetcher, UnreachableError, origin_of
from kube_ha.toolchain.platforms import Platform, here
from kube_ha.toolchain.progress import step
from kube_ha.toolchain.substitutes import Substitutes
from kube_ha.toolchain.tool import DebianPackage, Download, GoModules, ImageFiles, PythonPackage, Tool, Way
from kube_ha.toolchain.way_error import WayError


@dataclass(frozen=True, kw_only=True)
class Installed:
    """A tool that is ready to use."""

    tool: Tool
    version: str
    source: str
    """Origin of the tool, for the listing."""
    binaries: Mapping[str, Path]
    new: bool
    """Whether this run installed the tool."""


class Installer:
    """Installs tools. The caller of `install` holds the cache's lock."""

    def __init__(
        self,
        find: Callable[[Tool], on_path.Found] = on_path.find,
        fetcher: Fetcher | None = None,
        substitutes: Substitutes | None = None,
    ) -> None:
        self.find = find
        self.fetcher = fetcher or Fetcher()
        self.substitutes = substitutes or Substitutes(allowed=True)
        self.apt = packages.Apt()
        self.found: dict[str, on_path.Found] = {}
        """Tools found on PATH, kept because running each one for its version is slow."""

    def install(self, tool: Tool, position: str = "") -> Installed:
        """Install a tool unless it is present. `position` is shown in the progress line.

        Raises:
            WayError: the installation failed. A failed official download never leads to a substitute.
        """
        if present := self.present(tool):
            return present
        way = self.choose(tool)
        self.substitutes.announce()
        try:
            return self.by(way, tool, position)
        except (WayError, on_path.NotGoodEnoughError) as error:
            raise WayError(f"{tool.name} {tool.version}: {way.label} failed: {error}") from error

    def present(self, tool: Tool) -> Installed | None:
        """Return the tool if PATH or the cache has a copy that this run may use. This needs no lock."""
        if tool.machines is None:
            with suppress(on_path.NotGoodEnoughError):
                return self.from_path(tool)
        receipt = store.receipt(tool)
        if receipt is None:
            return None
        if is_substitute(tool, receipt):
            url = tool.official_url
            if not self.substitutes.allowed or self.fetcher.is_online(url):
                return None
            self.substitutes.origins.add(origin_of(url))
        return from_cache(tool, receipt, new=False)

    def choose(self, tool: Tool) -> Way:
        """Return the way to install a tool.

        Raises:
            WayError: the official host is unreachable, and this run may not use a substitute.
        """
        if tool.official_url:
            try:
                self.fetcher.reach_official(tool.official_url)
            except UnreachableError as error:
                if not is_mirror(tool.ways[-1]):
                    self.substitutes.permit(f"{tool.name} {tool.version}", error)
                return tool.ways[-1]
        return tool.ways[0]

    def from_path(self, tool: Tool) -> Installed:
        found = self.found[tool.name] = self.found.get(tool.name) or self.find(tool)
        # System packages stay on PATH as they are; a link would hide a later upgrade.
        if not any(isinstance(way, DebianPackage) for way in tool.ways):
            store.link(tool, found.binaries)
        first = next(iter(found.binaries.values()))
        return Installed(tool=tool, version=found.version, source=f"PATH: {first}", binaries=found.binaries, new=False)

    def by(self, way: Way, tool: Tool, position: str = "") -> Installed:
        """Install a tool in one specific way."""
        # Go comes first, because its installation has a progress line of its own.
        go = self.go() if isinstance(way, GoModules) else None
        started = time.monotonic()
        with step(f"{tool.name} {tool.version}: {way.label}", position):
            if isinstance(way, DebianPackage):
                self.apt.obtain(way)
                return replace(self.from_path(tool), source=f"Debian package {way.package}", new=True)
            with store.partial(tool) as made:
                source = self.obtain(way, tool, made, go)
                receipt = store.Receipt(source=source, seconds=round(time.monotonic() - started, 1))
                store.publish(tool, made, receipt)
        return from_cache(tool, receipt, new=True)

    def obtain(
        self, way: Download | ImageFiles | GoModules | PythonPackage, tool: Tool, into: Path, go: Path | None
    ) -> str:
        """Put a tool's binaries into a folder, and return their origin."""
        if isinstance(way, Download):
            return download.obtain(way, tool, into, self.fetcher)
        if isinstance(way, ImageFiles):
            return image_files.obtain(way, tool, into, self.fetcher)
        if isinstance(way, PythonPackage):
            return packages.obtain_python(way, tool, into)
        assert go is not None, "by() gets Go for every build"  # noqa: S101
        # C code cannot be cross-compiled here, whatever is installed.
        if way.headers and tool.target == here():
            for package in ("gcc", "libc6-dev", "pkg-config", way.headers):
                self.apt.obtain(DebianPackage(package=package))
        return go_build.obtain(way, into, go, tool.target)

    def go(self) -> Path:
        """Return the Go compiler, and install it if it is missing."""
        try:
            return self.install(versions.tool("go")).binaries["go"]
        except WayError as error:
            raise WayError(f"needs Go; {error}") from error

    def for_machines(self, architecture: str) -> Callable[[str], Path]:
        """Return a function that gives the path of a program for Linux machines, and installs it on first use."""
        machines = Platform("linux", architecture)

        def binary(name: str) -> Path:
            tool = next(tool for tool in versions.tools() if name in tool.binaries)
            return self.install(replace(tool, machines=machines)).binaries[name]

        return binary


def is_mirror(way: Way) -> bool:
    """Return whether a fallback gives the official bytes, and so is no substitute."""
    return isinstance(way, PythonPackage) and way.identical


def is_substitute(tool: Tool, receipt: store.Receipt) -> bool:
    """Return whether the cached copy of a tool stands in for an official download."""
    fallback = receipt.source.startswith((go_build.SOURCE, packages.SOURCE))
    return fallback and bool(tool.official_url) and not is_mirror(tool.ways[-1])


def from_cache(tool: Tool, receipt: store.Receipt, *, new: bool) -> Installed:
    binaries = {name: cache.folder(tool) / path for name, path in tool.binaries.items()}
    if tool.machines is None:
        store.link(tool, binaries)
    return Installed(tool=tool, version=tool.version, source=receipt.source, binaries=binaries, new=new)
