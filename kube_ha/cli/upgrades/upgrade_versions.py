"""The published versions to which `kube-ha upgrade` can change a self-managed stack."""

from collections.abc import Iterator, Mapping, Sequence
from typing import Final

from kube_ha import releases
from kube_ha.control_plane import downloads, resolution
from kube_ha.control_plane.stack_versions import StackVersions
from kube_ha.operations.base.refused import RefusedError
from kube_ha.releases import minor_of, order
from kube_ha.settings.stack import NAMESPACE, Settings
from kube_ha.settings.state.records import Saved
from kube_ha.settings.versions import kubernetes_version, program_versions
from kube_ha.toolchain.downloads import published
from kube_ha.toolchain.downloads.fetcher import Fetcher
from kube_ha.toolchain.progress import print_info, warn
from kube_ha.toolchain.tools.install_method import InstallMethodError
from kube_ha.toolchain.tools.release_tools import MODULES

TITLES: Final = {"kubernetes": "Kubernetes", program_versions.DEBIAN: "Debian's programs as of"}


def title(program: str) -> str:
    return TITLES.get(program, program)


def require_published(settings: Settings, saved: Saved) -> None:
    """Raise `RefusedError` if a version in the settings does not exist, or its checksums cannot be read."""
    try:
        StackVersions(resolution.with_versions(settings, saved), saved).verify(
            substitutes=downloads.substitutes_allowed(settings)
        )
    except InstallMethodError as error:
        raise RefusedError(f"{error}. Nothing was changed") from None


def kubernetes_choices(running: str, saved: Saved, versions: Sequence[str]) -> list[str]:
    """Return the newer patches of the running version, and the newest patch of each other reachable minor version."""
    others = (
        published.newest(versions, minor) or published.newest(versions, minor, pre_releases=True)
        for minor in (releases.NEXT_MINOR, *releases.KUBERNETES)
        if minor != minor_of(running)
    )
    patches = (
        version
        for version in versions
        if minor_of(version) == minor_of(running)
        and order(version) > order(running)
        and (releases.is_pre_release(running) or not releases.is_pre_release(version))
    )
    reachable = (
        version
        for version in {*patches, *filter(None, others)}
        if not kubernetes_version.version_change_error(version, saved, managed=False)
    )
    return sorted(reachable, key=order, reverse=True)


def read_published() -> dict[str, list[str]]:
    """Return each program's published versions. Without internet access, return the defaults."""
    found, fetcher = {program: list(versions.values()) for program, versions in releases.DEFAULTS.items()}, Fetcher()
    try:
        for program, versions in found.items():
            versions.extend(published.go_versions(MODULES[program], fetcher))
    except InstallMethodError as error:
        warn(f"only the versions that come with kube-ha are listed. You can name any other patch. {error}")
    return found


def lines(stack: str, running: str, saved: Saved, versions: Mapping[str, Sequence[str]]) -> Iterator[str]:
    command = f"kube-ha upgrade --stack {stack}"
    for version in kubernetes_choices(running, saved, versions["kubernetes"]):
        note = f" (untested: needs {NAMESPACE}:allowUntestedVersion)" if program_versions.untested(version) else ""
        yield f"  {version}: {command} --to {version}{note}"
    for program, current in program_versions.running(saved).items():
        newest = published.newest(versions[program], minor_of(current)) if program in program_versions.DEFAULTS else ""
        if newest and order(newest) > order(current):
            yield f"  {program} {newest} (now {current}): {command} --{program} {newest}"


def print_available(stack: str, running: str, saved: Saved) -> None:
    print_info("\n".join(lines(stack, running, saved, read_published())) or "  none")
