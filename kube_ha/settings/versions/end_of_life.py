"""Check for Kubernetes versions near or past their end of life, and for old copies of Debian's programs."""

from datetime import UTC, date, datetime, timedelta
from typing import TYPE_CHECKING, Final

from kube_ha.platforms.registry import Cloud, Management
from kube_ha.releases import NEWEST, release
from kube_ha.settings.keys import NAMESPACE

if TYPE_CHECKING:
    from kube_ha.settings.stack import Settings

WARNING_PERIOD: Final = timedelta(days=90)
PACKAGES_PERIOD: Final = timedelta(days=90)
"""Age at which the pinned Debian packages probably lack security fixes."""
ALLOWED: Final = "allowEndOfLife"
OVERRIDE_HINT: Final = f"To use this version anyway, set {NAMESPACE}:{ALLOWED} to true."


def today() -> date:
    return datetime.now(UTC).date()


def end_of_life_message(version: str, by: date) -> str | None:
    """Return upgrade advice if the Kubernetes version reaches its end of life before the date `by`, or else None."""
    version_release = release(version)
    if by <= version_release.end_of_life:
        return None
    remedy = (
        "install a newer kube-ha, then run `kube-ha upgrade`"
        if version_release.end_of_life >= NEWEST.end_of_life
        else "run `kube-ha upgrade`"
    )
    return f"{version}, which gets no security fixes after {version_release.end_of_life}. To upgrade, {remedy}."


def check(settings: Settings) -> str | None:
    """Return a warning if the Kubernetes version is within 90 days of its end of life, or past it.

    Managed control planes are skipped, because the cloud upgrades them.

    Raises:
        SettingsError: The version is past its end of life. Local stacks and stacks with `allowEndOfLife` get only the
            warning.
    """
    version = settings.kubernetes_version
    if settings.control_plane is Management.MANAGED or not (
        reason := end_of_life_message(version, today() + WARNING_PERIOD)
    ):
        return None
    message = f"{NAMESPACE}:kubernetesVersion: got {reason}"
    if end_of_life_message(version, today()) and settings.cloud is not Cloud.LOCAL and not settings.allow_end_of_life:
        from kube_ha.settings.stack import SettingsError  # noqa: PLC0415 - the policy pack does not need the models

        raise SettingsError(f"{message} {OVERRIDE_HINT}")
    return message


def check_packages(settings: Settings, pinned: date) -> str | None:
    """Return a warning if the Debian programs that kube-ha brings to real machines were pinned long ago."""
    if (
        settings.control_plane is Management.MANAGED
        or settings.cloud is Cloud.LOCAL
        or today() - pinned <= PACKAGES_PERIOD
    ):
        return None
    return (
        f"the machines get HAProxy and other Debian programs as of {pinned}, without any later security fixes. To"
        " refresh them, run `kube-ha upgrade --debian-snapshot now`."
    )
