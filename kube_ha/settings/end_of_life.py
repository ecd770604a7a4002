"""Versions of Kubernetes that get no security fixes any more, or soon will not."""

from datetime import UTC, date, datetime, timedelta
from typing import Final

from kube_ha.components.registry import Cloud, Management
from kube_ha.releases import NEWEST, release
from kube_ha.settings.stack import NAMESPACE, Settings, SettingsError

NOTICE: Final = timedelta(days=90)
ALLOWED: Final = "allowEndOfLife"
TO_STAY: Final = f"To run it all the same, set {NAMESPACE}:{ALLOWED} to true."


def today() -> date:
    """In UTC."""
    return datetime.now(UTC).date()


def ended(version: str, by: date) -> str | None:
    """That a version's life is over by a day, with the remedy; None where it is not."""
    found = release(version)
    if by <= found.end_of_life:
        return None
    remedy = "take a newer kube-ha, then make upgrade" if found.minor == NEWEST.minor else "make upgrade"
    return f"{version}, which gets no security fixes after {found.end_of_life}: {remedy}."


def check(settings: Settings) -> str | None:
    """A warning, if there is one. Local stacks get no more than that, and a cloud upgrades its own control planes.

    Raises:
        SettingsError: the version has ended, and the stack does not allow that.
    """
    version = settings.kubernetes_version
    if settings.control_plane is Management.MANAGED or not (why := ended(version, today() + NOTICE)):
        return None
    said = f"{NAMESPACE}:kubernetesVersion: got {why}"
    if ended(version, today()) and settings.cloud is not Cloud.LOCAL and not settings.allow_end_of_life:
        raise SettingsError(f"{said} {TO_STAY}")
    return said
