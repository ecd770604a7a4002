"""A toolchain that records which artifacts it was asked for."""

from collections.abc import Callable, Iterator
from pathlib import Path
from unittest import mock

import pytest

from kube_ha.toolchain import cloud_artifacts
from kube_ha.toolchain.artifacts import Artifact
from kube_ha.toolchain.install import Installer


@pytest.fixture
def got(tmp_path: Path) -> Iterator[Callable[[], int]]:
    """How often files were got, by a toolchain that makes one."""
    calls: list[str] = []

    def get(cloud: str, architecture: str, installer: Installer) -> tuple[Artifact, ...]:
        calls.append(architecture)
        source = tmp_path / f"file-{architecture}"
        source.write_text("content")
        made = Artifact(
            name="f", version="1", source=source, sha256="0", path="/f", executable=False, roles=("master",)
        )
        cloud_artifacts.write_manifest(cloud, architecture, [made])
        return (made,)

    with mock.patch.object(cloud_artifacts, "fetch_all", get):
        yield lambda: len(calls)
