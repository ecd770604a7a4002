"""`kube-ha archive`: writes the files that a stack needs into one archive."""

import shlex
from collections.abc import Sequence
from contextlib import nullcontext
from pathlib import Path

from kube_ha.cli.base import configuration
from kube_ha.cli.base.engine import Engine, EngineError
from kube_ha.control_plane import resolution
from kube_ha.control_plane.stack_versions import StackVersions
from kube_ha.operations.base import stack_state
from kube_ha.operations.base.refused import RefusedError
from kube_ha.platforms.registry import Cloud, Management
from kube_ha.settings.state.records import Saved
from kube_ha.toolchain.cache import MissingToolError
from kube_ha.toolchain.downloads import archive, sources
from kube_ha.toolchain.downloads.fetcher import Fetcher
from kube_ha.toolchain.machines import cloud_artifacts
from kube_ha.toolchain.platforms import Platform, host_platform
from kube_ha.toolchain.progress import print_info


def run(engine: Engine, file: Path, architectures: Sequence[str], workstations: Sequence[str]) -> int:
    settings, saved = configuration.load_settings(engine), saved_settings(engine)
    platforms = [Platform(*name.split("-")) for name in workstations] or [host_platform()]
    is_local, is_managed = settings.cloud is Cloud.LOCAL, settings.control_plane is Management.MANAGED
    if is_local and (architectures or any(platform.system != "linux" for platform in platforms)):
        raise RefusedError(
            "the machines of a local stack run on a Linux workstation, and have its architecture. Use only"
            " `--workstation linux-amd64` or `--workstation linux-arm64`"
        )
    needs = archive.Needs(
        cloud=settings.cloud,
        is_managed=is_managed,
        architectures=[one.architecture for one in platforms]
        if is_local
        else architectures or cloud_artifacts.ARCHITECTURES,
        workstations=platforms,
        balancer=str(settings.load_balancer.kind),
    )
    stack = None if is_managed else StackVersions(resolution.with_versions(settings, saved), saved)
    if stack:
        stack.verify(substitutes=False)
    try:
        with stack.selected() if stack else nullcontext():
            count = archive.write(file, needs, Fetcher())
    except OSError as error:
        raise RefusedError(f"--file {file}: {error.strerror}. Free some space, or choose another file") from None
    print_info(
        f"wrote {count} files ({file.stat().st_size >> 20} MiB) to {file}. Copy it to the workstation without internet"
        f" access, and set this variable there:\n  export {sources.ARCHIVE}={shlex.quote(f'/path/to/{file.name}')}"
    )
    return 0


def saved_settings(engine: Engine) -> Saved:
    """Return what the last update saved. A computer with internet access often cannot reach the stack's state."""
    try:
        saved = stack_state.saved_settings(engine.resources())
    except EngineError, MissingToolError:
        saved = {}
    if not saved:
        print_info(f"stack {engine.stack} has no state here, so the archive gets the versions for a new stack")
    return saved
