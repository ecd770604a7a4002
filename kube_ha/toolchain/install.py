"""Gets a tool of the table: from PATH, else from the cache, else by the first way that works."""

import time
from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from pathlib import Path

from kube_ha.offline.tools import go_build
from kube_ha.toolchain import cache, download, on_path, packages, store, versions
from kube_ha.toolchain.platforms import Platform, here
from kube_ha.toolchain.progress import say, step
from kube_ha.toolchain.tool import DebianPackage, Download, GoModules, PythonPackage, Tool, Way
from kube_ha.toolchain.versions import tool as tool_named
from kube_ha.toolchain.way_error import WayError


@dataclass(frozen=True, kw_only=True)
class Installed:
    """A tool that is ready."""

    tool: Tool
    version: str
    source: str
    """Its origin, for the listing."""
    binaries: Mapping[str, Path]
    new: bool
    """Whether this run got it."""


class Installer:
    """One run over the table. It needs the cache's lock."""

    def __init__(
        self, find: Callable[[Tool], on_path.Found] = on_path.find, fetcher: download.Fetcher | None = None
    ) -> None:
        self.find = find
        self.fetcher = fetcher or download.Fetcher()
        self.apt = packages.Apt()
        self.asked: dict[str, on_path.Found] = {}
        """The tools found on PATH: to ask each program for its version takes a moment."""

    def install(self, tool: Tool) -> Installed:
        """Get one tool and link it.

        Raises:
            WayError: nothing worked; names the tool, and every way tried with its reason.
        """
        tried: list[tuple[str, str]] = []
        if there := self.present(tool, tried):
            return there
        for way in tool.ways:
            try:
                return self.by(way, tool)
            except (WayError, on_path.NotGoodEnoughError) as error:
                tried.append((way.label, str(error)))
                say(f"{tool.name} {tool.version}: no {way.label}: {error}")
        ways = "\n".join(f"  {way}: {reason}" for way, reason in tried)
        raise WayError(f"{tool.name} {tool.version}: no way to get it worked\n{ways}")

    def present(self, tool: Tool, tried: list[tuple[str, str]] | None = None) -> Installed | None:
        """The tool as PATH or the cache has it; `tried` learns why PATH's will not do. It needs no lock."""
        if tool.machines is None:
            try:
                return self.from_path(tool)
            except on_path.NotGoodEnoughError as error:
                if tried is not None:
                    tried.append(("PATH", str(error)))
        receipt = store.receipt(tool)
        return from_cache(tool, receipt, new=False) if receipt else None

    def from_path(self, tool: Tool) -> Installed:
        """Use what PATH has."""
        found = self.asked.get(tool.name) or self.find(tool)
        self.asked[tool.name] = found
        binaries = found.binaries
        # The system's own are on PATH as they are; linking them would only hide a later upgrade.
        if not any(isinstance(way, DebianPackage) for way in tool.ways):
            store.link(tool, binaries)
        first = next(iter(binaries.values()))
        return Installed(tool=tool, version=found.version, source=f"PATH: {first}", binaries=binaries, new=False)

    def by(self, way: Way, tool: Tool) -> Installed:
        """Get a tool by one way.

        Raises:
            WayError: it did not work.
            NotGoodEnoughError: a package was installed, and its version will not do.
        """
        # Before the progress of the tool itself: getting Go shows a progress of its own.
        go = self.go() if isinstance(way, GoModules) else None
        started = time.monotonic()
        with step(f"{tool.name} {tool.version}: {way.label}"):
            if isinstance(way, DebianPackage):
                self.apt.obtain(way)
                return replace(self.from_path(tool), source=f"Debian package {way.package}", new=True)
            with store.partial(tool) as made:
                source = self.obtain(way, tool, made, go)
                receipt = store.Receipt(source=source, seconds=round(time.monotonic() - started, 1))
                store.publish(tool, made, receipt)
        return from_cache(tool, receipt, new=True)

    def obtain(self, way: Download | GoModules | PythonPackage, tool: Tool, into: Path, go: Path | None) -> str:
        """Put a tool's binaries into a folder; where they came from."""
        if isinstance(way, Download):
            return download.obtain(way, tool, into, self.fetcher)
        if isinstance(way, PythonPackage):
            return packages.obtain_python(way, tool, into)
        assert go is not None, "by() gets Go for every build"  # noqa: S101
        # For machines of another kind it cannot be compiled here, whatever is installed.
        if way.headers and tool.target == here():
            self.apt.obtain(DebianPackage(package=way.headers))
        return go_build.obtain(way, into, go, tool.target)

    def go(self) -> Path:
        """The Go compiler, got when the first build needs it."""
        try:
            return self.install(tool_named("go")).binaries["go"]
        except WayError as error:
            raise WayError(f"needs Go; {error}") from error


def for_machines(architecture: str, fetcher: download.Fetcher | None = None) -> Callable[[str], Path]:
    """The path of a program for Linux machines, obtained on first use. It needs the cache's lock."""
    installer = Installer(fetcher=fetcher)
    machines = Platform("linux", architecture)

    def binary(name: str) -> Path:
        tool = next(tool for tool in versions.tools() if name in tool.binaries)
        return installer.install(replace(tool, machines=machines)).binaries[name]

    return binary


def from_cache(tool: Tool, receipt: store.Receipt, *, new: bool) -> Installed:
    """Use the complete folder in the cache."""
    binaries = {name: cache.folder(tool) / path for name, path in tool.binaries.items()}
    if tool.machines is None:
        store.link(tool, binaries)
    return Installed(tool=tool, version=tool.version, source=receipt.source, binaries=binaries, new=new)
