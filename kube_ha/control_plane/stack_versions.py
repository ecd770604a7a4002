"""The versions and checksums with which a self-managed stack downloads its files, and saves them in its state."""

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from typing import Any

from kube_ha import releases
from kube_ha.platforms.registry import Cloud
from kube_ha.settings.stack import Settings
from kube_ha.settings.state.records import Saved
from kube_ha.settings.versions import program_versions
from kube_ha.toolchain.debian import debian_lock
from kube_ha.toolchain.downloads import first_use, pins
from kube_ha.toolchain.downloads.fetcher import Fetcher
from kube_ha.toolchain.machines import inventory
from kube_ha.toolchain.tools import versions


class StackVersions:
    def __init__(self, settings: Settings, saved: Saved) -> None:
        self.cloud = settings.cloud
        self.release = program_versions.release_of(settings)
        self.pins = pins.Pins.from_saved(saved, settings.debian_snapshot or "")

    @contextmanager
    def selected(self) -> Iterator[None]:
        with versions.select(self.release), pins.select(self.pins):
            yield

    def verify(self, workers: str = "", *, substitutes: bool) -> None:
        """Get the checksums that the stack lacks. `workers` is the workers' Kubernetes version, if it differs.

        Raises:
            InstallMethodError: A version does not exist or cannot be verified.
        """
        own, fetcher = self.release, Fetcher()
        others = releases.release(workers or own.kubernetes, own.etcd_version)
        with self.selected():
            for release in dict.fromkeys((own, replace(others, containerd=own.containerd, runc=own.runc))):
                first_use.pin(release, self.cloud, fetcher, substitutes=substitutes)

    def chosen(self) -> dict[str, str]:
        """Return the versions besides Kubernetes that the settings can change."""
        release = self.release
        # Local machines get Debian's programs from the host's mirror when their image is built.
        date = debian_lock.date_with(self.pins.debian_snapshot)
        debian = {} if self.cloud is Cloud.LOCAL else {program_versions.DEBIAN: date}
        return {"etcd": release.etcd_version, "containerd": release.containerd, "runc": release.runc, **debian}

    def programs(self) -> dict[str, str]:
        return {**inventory.programs(self.release, self.cloud), **self.chosen()}

    def to_save(self) -> dict[str, Any]:
        return {program_versions.SAVED: self.programs(), **self.pins.to_save()}
