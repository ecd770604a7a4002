"""Validate and choose the versions of the programs on the machines: Kubernetes, etcd, containerd, runc and Debian's.

A version that a stack does not name follows the installed kube-ha, but never goes back. Nothing here asks a publisher,
so the same settings and state always give the same versions.
"""

import re
from contextlib import suppress
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from typing import TYPE_CHECKING, Any, Final

from kube_ha import releases
from kube_ha.releases import Release, minor_of, order
from kube_ha.settings.keys import NAMESPACE
from kube_ha.settings.state.records import Saved

if TYPE_CHECKING:
    from kube_ha.settings.stack import Settings

SAVED: Final = "programs"
"""Key under which the stack's state has the version of each program on the machines."""
DEBIAN: Final = "debian"
SETTINGS: Final = {
    "etcd": "etcd.version",
    "containerd": "containerdVersion",
    "runc": "runcVersion",
    DEBIAN: "debianSnapshot",
}
DEFAULTS: Final = {program: patches for program, patches in releases.DEFAULTS.items() if program in SETTINGS}
UNSAVED: Final = {"containerd": "2.4.2", "runc": "1.5.2"}
"""Versions of kube-ha 0.3.0 and earlier, which did not save them."""
UNSAVED_ETCD: Final = {"3.7": "3.7.3", "3.6": "3.6.16"}
SNAPSHOT_FORMAT: Final = "%Y%m%dT%H%M%SZ"
CLOCK_ERROR: Final = timedelta(hours=1)
OPT_IN_HINT: Final = f"To use it anyway, set {NAMESPACE}:allowUntestedVersion to true"


def validate_kubernetes(version: str) -> str:
    if not releases.VERSION.fullmatch(version) or not releases.has_supported_minor(version):
        example = releases.KUBERNETES.get(minor_of(version), releases.NEWEST.kubernetes)
        raise ValueError(f"expected a patch of {' or '.join(releases.KUBERNETES)}, such as {example}")
    return version


def untested(version: str) -> str | None:
    """Return why a stack must opt in to a Kubernetes version, or None if it need not."""
    if minor_of(version) == releases.NEXT_MINOR:
        return (
            f"kube-ha has not tested Kubernetes {releases.NEXT_MINOR}, and checks flags as for {releases.NEWEST.minor}"
        )
    return f"Kubernetes {version} is a pre-release" if releases.is_pre_release(version) else None


def validate(program: str, value: Any) -> str:
    """Require a supported minor version or a patch of it. YAML reads an unquoted minor version as a number."""
    version, supported = str(value).strip().removeprefix("v"), DEFAULTS[program]
    is_patch = releases.VERSION.fullmatch(version) and not releases.is_pre_release(version)
    if (minor_of(version) if is_patch else version) not in supported:
        raise ValueError(f"accepted: {', '.join(supported)}, or a patch such as {next(iter(supported.values()))}")
    return version


def validate_snapshot(value: str) -> str:
    time = None
    with suppress(ValueError):
        time = datetime.fromisoformat(value.strip()) if re.fullmatch(r"\d{8}T\d{6}Z", value.strip()) else None
    if time is None or time > datetime.now(UTC) + CLOCK_ERROR:
        raise ValueError("expected a time in UTC that is not in the future, such as 20261231T060000Z")
    return value.strip()


def running(saved: Saved) -> dict[str, str]:
    """Return the versions of the last complete update, by program. The result is empty for a new stack."""
    if not saved:
        return {}
    unsaved = {"etcd": UNSAVED_ETCD.get(saved.get("etcd.version", "3.7"), ""), **UNSAVED}
    kubernetes = {"kubernetes": saved["kubernetesVersion"]} if "kubernetesVersion" in saved else {}
    return {**(saved.get(SAVED) or unsaved), **kubernetes}


def named(settings: Settings) -> dict[str, str]:
    return {
        "etcd": settings.etcd.version,
        "containerd": settings.containerd_version or "",
        "runc": settings.runc_version or "",
        DEBIAN: settings.debian_snapshot or "",
    }


def patches(settings: Settings) -> dict[str, str]:
    """Return the full versions and the snapshot that the settings name."""
    return {
        program: version
        for program, version in named(settings).items()
        if version and (program == DEBIAN or releases.VERSION.fullmatch(version))
    }


def choose(program: str, wanted: str, current: str = "") -> str:
    """Return the full version to install. `wanted` is a patch, a minor version or empty."""
    if releases.VERSION.fullmatch(wanted):
        return wanted
    default = DEFAULTS[program][wanted or next(iter(DEFAULTS[program]))]
    return max(default, current, key=order) if minor_of(current) == minor_of(default) else default


def fill_in(settings: Settings, saved: Saved) -> Settings:
    """Return the settings with the full version of each program."""
    current, wanted = running(saved), named(settings)
    chosen = {program: choose(program, wanted[program], current.get(program, "")) for program in DEFAULTS}
    return settings.model_copy(
        update={
            "etcd": settings.etcd.model_copy(update={"version": chosen["etcd"]}),
            "containerd_version": chosen["containerd"],
            "runc_version": chosen["runc"],
            "debian_snapshot": settings.debian_snapshot or current.get(DEBIAN),
        }
    )


def release_of(settings: Settings) -> Release:
    return replace(
        releases.release(settings.kubernetes_version, settings.etcd.version),
        containerd=choose("containerd", settings.containerd_version or ""),
        runc=choose("runc", settings.runc_version or ""),
    )


def is_newer(program: str, version: str, than: str) -> bool:
    return version > than if program == DEBIAN else order(version) > order(than)


def has_named_upgrade(settings: Settings, saved: Saved) -> bool:
    """Return whether the settings name a newer patch or snapshot than the cluster runs."""
    current = running(saved)
    return bool(current) and any(
        is_newer(program, version, current.get(program, ""))
        for program, version in patches(settings).items()
        if program == DEBIAN or current.get(program)
    )
