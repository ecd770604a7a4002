"""Puts the Python language host beside a pulumi that was built from Go modules.

The official download carries its own. Ours is the program of `kube_ha/offline/plugins/language_host` in a virtual
environment of its own, in the cache: it must outlive the clone that it was installed from. It runs programs through
Pulumi's own launcher, which the build copies from the SDK's source.
"""

import hashlib
import shutil
import sys
from pathlib import Path

from kube_ha.places import shipped
from kube_ha.toolchain import cache, store
from kube_ha.toolchain.progress import step
from kube_ha.toolchain.tool import Match, Tool
from kube_ha.toolchain.versions import PULUMI
from kube_ha.toolchain.versions import tool as tool_named
from kube_ha.toolchain.way_error import run

NAME = "pulumi-language-python"
SOURCES = Path(__file__).parent / "language_host"
LOCK = shipped("requirements.lock")


def fingerprint() -> str:
    """A hash of the host's inputs: its sources, and the Python that runs it."""
    digest = hashlib.sha256(f"{sys.base_prefix} {sys.version} {beside()}".encode())
    for path in sorted(SOURCES.glob("*.py")):
        digest.update(path.read_bytes())
    return digest.hexdigest()[:12]


def host() -> Tool:
    """Our host, of today's sources."""
    return Tool(name=NAME, version=f"{PULUMI}-{fingerprint()}", binaries={NAME: NAME}, match=Match.NEVER)


def beside() -> Path:
    """The folder in which pulumi looks for it first."""
    return cache.folder(tool_named("pulumi")) / NAME


def official() -> bool:
    """Whether the cache has no pulumi, or one that brought its own host."""
    return not beside().with_name("pulumi").exists() or (beside().exists() and not beside().is_symlink())


def ready() -> bool:
    """Whether there is nothing to do."""
    ours = cache.folder(host())
    return official() or (beside().is_symlink() and beside().readlink() == ours / NAME and (ours / NAME).exists())


def ensure() -> None:
    """Put the host beside pulumi where pulumi was built and has no host of its own.

    Raises:
        WayError: the host's environment could not be made.
    """
    if ready():
        return
    ours = host()
    if not (cache.folder(ours) / "venv/bin/python").exists():
        with step(f"{NAME} {PULUMI}: virtual environment"), store.partial(ours) as made:
            make(made, cache.folder(ours))
            store.publish(ours, made, store.Receipt(source="kube_ha/offline/plugins/language_host", seconds=0))
    store.replace_link(beside(), cache.folder(ours) / NAME)


def make(into: Path, final: Path) -> None:
    """Make the host in `into`; its launcher names the folder that it will have in the end."""
    python = into / "venv/bin/python"
    run([sys.executable, "-m", "uv", "venv", "--quiet", "--python", sys.executable, str(into / "venv")])
    # The lock as constraints: its versions and its hashes, of what the SDK needs.
    install = [sys.executable, "-m", "uv", "pip", "install", "--quiet", "--python", str(python)]
    run([*install, "--constraint", str(LOCK), "pulumi"])
    package = next((into / "venv/lib").glob("python3*/site-packages")) / "language_host"
    shutil.copytree(SOURCES, package, ignore=shutil.ignore_patterns("__pycache__"))
    launcher = into / NAME
    # -I: neither the program's folder nor the user's environment may change what the host imports.
    launcher.write_text(
        f'#!/bin/sh\nexport KUBE_HA_PYTHON_EXEC="{beside()}-exec"\n'
        f'exec "{final}/venv/bin/python" -I -u -m language_host "$@"\n'
    )
    launcher.chmod(0o755)
