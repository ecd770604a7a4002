"""Choose the files that hosts need, and download them unless this is a preview."""

from collections.abc import Sequence
from dataclasses import asdict, replace
from typing import Any, Final

from kube_ha.components.base import ControlPlaneArgs
from kube_ha.control_plane import downloads
from kube_ha.toolchain.machines import artifacts, cloud_artifacts, host_artifacts
from kube_ha.toolchain.machines.artifacts import NOT_DOWNLOADED, Artifact
from kube_ha.toolchain.tools import versions

SAVED: Final = "hostFiles"
"""Key under which the stack's state lists the files, so that a preview on another workstation needs no download."""
KUBELETS_OF_0_3: Final = ("1.36.4", "1.37.2")
"""Kubernetes versions of kube-ha 0.3.0. The state keeps their lists, so that a stack can return to that release.

Its preview of a running stack fails if it finds its files neither in the state nor in the workstation's cache.
"""


class Files:
    def __init__(self, args: ControlPlaneArgs) -> None:
        self._args = args
        self._found: dict[tuple[str, str, str], Sequence[Artifact] | None] = {}
        self.to_save: dict[str, list[dict[str, Any]]] = {
            fingerprint: files
            for fingerprint, files in args.saved.get(SAVED, {}).items()
            if any(file["name"] == "kubelet" and file["version"] in KUBELETS_OF_0_3 for file in files)
        }

    def get(self, architecture: str, kubernetes: str, etcd: str) -> Sequence[Artifact] | None:
        """Return the files, or None if a preview cannot know their checksums."""
        if (key := (architecture, kubernetes, etcd)) not in self._found:
            with downloads.show_progress(), versions.use_release(kubernetes, etcd):
                self._found[key] = self._provide(architecture)
        return self._found[key]

    def _provide(self, architecture: str) -> Sequence[Artifact] | None:
        if downloads.is_mocked():
            return host_artifacts.planned()
        substitutes = downloads.substitutes_allowed(self._args.settings)
        files = host_artifacts.provide(architecture, substitutes=substitutes, download=downloads.is_real_update())
        fingerprint = cloud_artifacts.inputs_hash(host_artifacts.PLATFORM, architecture)
        if files is None and (saved := self._args.saved.get(SAVED, {}).get(fingerprint)):
            files = tuple(map(artifacts.parse_artifact, saved))
        if files is not None:
            portable = (asdict(replace(file, source=NOT_DOWNLOADED)) for file in files)
            self.to_save[fingerprint] = [
                {**entry, "source": str(entry["source"]), "roles": list(entry["roles"])} for entry in portable
            ]
        return files
