"""Tests of file system signature detection on a volume."""

import subprocess
from pathlib import Path

import pytest

from kube_ha.node.agent.machine.volume import signatures


def device(tmp_path: Path) -> Path:
    path = tmp_path / "device"
    with path.open("wb") as file:
        file.truncate(64 * 1024**2)
    return path


def test_a_blank_device_has_no_signature(tmp_path: Path) -> None:
    assert signatures(device(tmp_path)) == []


@pytest.mark.parametrize(
    ("command", "found"), [(["mkfs.ext4", "-q"], ["ext4"]), (["mkfs.ext2", "-q"], ["ext2"]), (["mkswap"], ["swap"])]
)
def test_file_system_and_swap_signatures_are_detected(tmp_path: Path, command: list[str], found: list[str]) -> None:
    path = device(tmp_path)
    subprocess.run([*command, str(path)], check=True, capture_output=True)
    assert signatures(path) == found
