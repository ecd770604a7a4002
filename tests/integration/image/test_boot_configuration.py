"""The units and generators that machines leave out exist in the built image."""

from pathlib import Path

import pytest

from kube_ha.toolchain import artifacts
from kube_ha.toolchain.image import boot


def built_root() -> Path | None:
    try:
        return artifacts.load().image / "root"
    except artifacts.MissingArtifactsError:
        return None


@pytest.mark.skipif(built_root() is None, reason="the machine image is not built: run `make tools`")
@pytest.mark.parametrize(
    ("folder", "name"),
    [
        *(("system", unit) for unit in boot.MASKED_UNITS),
        *(("system-generators", generator) for generator in boot.MASKED_GENERATORS),
    ],
)
def test_what_is_left_out_is_something_that_debian_has(folder: str, name: str) -> None:
    root = built_root()
    assert root is not None
    assert (root / "usr/lib/systemd" / folder / name).exists()
