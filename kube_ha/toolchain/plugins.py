"""The provider plugins tls and random: the official ones where they can be downloaded, else the stand-ins of this
repository.

A stack keeps the kind that it began with: once a clone has stand-ins it keeps them, until `.state/pulumi` is removed.
"""

import importlib.metadata
import os
import shutil
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path

from kube_ha.places import PACKAGE
from kube_ha.toolchain import cache
from kube_ha.toolchain.download import Fetcher
from kube_ha.toolchain.progress import step
from kube_ha.toolchain.way_error import WayError

NAMES = ("random", "tls")
SOURCES = PACKAGE / "offline" / "plugins"
"""Of the stand-ins."""
PLUGIN_HOST = "get.pulumi.com"
"""The host that `pulumi plugin install` downloads from."""
INSTALL_SECONDS = 180


@dataclass(frozen=True)
class Plugin:
    """A provider plugin that is ready."""

    name: str
    version: str
    source: str


def own_home(repository: Path) -> Path:
    """PULUMI_HOME of a clone that has stand-ins: they start this clone's code, so no other clone may see them."""
    return repository / ".state" / "pulumi"


def standing_in(repository: Path) -> bool:
    """Whether this clone has stand-ins."""
    return own_home(repository).is_dir()


def home(repository: Path) -> Path:
    """PULUMI_HOME: shared by all clones as long as they all use official plugins."""
    return own_home(repository) if standing_in(repository) else cache.root() / "pulumi"


def ready(repository: Path) -> bool:
    """Whether there is nothing to download."""
    versions = ((name, importlib.metadata.version(f"pulumi-{name}")) for name in NAMES)
    if standing_in(repository):
        # An update of this program may have moved them.
        return all(is_file_of(launcher(repository, *each), script(each[0])) for each in versions)
    return all(folder(home(repository), *each).is_dir() for each in versions)


def ensure(repository: Path, fetcher: Fetcher) -> list[Plugin]:
    """Have the plugins ready."""
    versions = {name: importlib.metadata.version(f"pulumi-{name}") for name in NAMES}
    reason = ""
    if not standing_in(repository):
        try:
            for name, version in versions.items():
                install(repository, name, version, fetcher)
            return [Plugin(name, version, "official plugin") for name, version in versions.items()]
        except WayError as error:
            reason = f"; {error}"
    for name, version in versions.items():
        stand_in(repository, name, version)
    return [Plugin(name, version, f"mock provider of this program{reason}") for name, version in versions.items()]


def install(repository: Path, name: str, version: str, fetcher: Fetcher) -> None:
    """Have the CLI download a plugin that is not there yet.

    Raises:
        WayError: it cannot be reached, or the CLI's own reason.
    """
    if folder(home(repository), name, version).is_dir():
        return
    fetcher.reach(PLUGIN_HOST)
    command = [str(cache.binary("pulumi")), "plugin", "install", "resource", name, version]
    env = {**os.environ, "PULUMI_HOME": str(home(repository)), "PULUMI_SKIP_UPDATE_CHECK": "true"}
    with step(f"provider plugin {name} {version}: official download"):
        try:
            subprocess.run(command, env=env, capture_output=True, text=True, check=True, timeout=INSTALL_SECONDS)
        except subprocess.CalledProcessError as error:
            raise WayError(error.stderr.strip() or f"ended with {error.returncode}") from error
        except subprocess.TimeoutExpired as error:
            raise WayError(f"took more than {INSTALL_SECONDS} s") from error


def folder(pulumi_home: Path, name: str, version: str) -> Path:
    """The folder in which the CLI looks for a plugin of a version."""
    return pulumi_home / "plugins" / f"resource-{name}-v{version}"


def stand_in(repository: Path, name: str, version: str) -> None:
    """Put the executable that starts this clone's provider, with this clone's Python, where the CLI looks for a plugin.

    On PATH it would do as well, with a warning in every run.
    """
    path = launcher(repository, name, version)
    for other in path.parents[1].glob(f"resource-{name}-v*/"):
        if other != path.parent:
            shutil.rmtree(other)
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(script(name))
    path.chmod(0o755)


def launcher(repository: Path, name: str, version: str) -> Path:
    """The executable that starts a stand-in."""
    return folder(own_home(repository), name, version) / f"pulumi-resource-{name}"


def script(name: str, sources: Path = SOURCES) -> str:
    """The script that it runs."""
    return f'#!/bin/sh\nexec "{sys.executable}" -u "{sources}" {name} "$@"\n'


def is_file_of(path: Path, content: str) -> bool:
    """Whether a file is there and says that."""
    return path.is_file() and path.read_text() == content
