"""Tests of the cleanup after an interrupted Pulumi run: stale locks and pending creates."""

import json
import os
import socket
import subprocess
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from kube_ha.cli.base import interrupted
from kube_ha.node.base import waiting
from kube_ha.operations.base.refused import RefusedError
from tests.support.cli.engines import LOCAL_RESOURCES, resource
from tests.support.toolchain.language_host import PULUMI, Project


def write_lock(backend: Path, stack: str, **content: object) -> None:
    folder = backend / ".pulumi/locks/organization/kube-ha" / stack
    folder.mkdir(parents=True, exist_ok=True)
    (folder / f"{len(list(folder.iterdir()))}.json").write_text(json.dumps(content))


def test_locks_of_other_stacks_are_not_read(tmp_path: Path) -> None:
    write_lock(tmp_path, "local", pid=1)
    write_lock(tmp_path, "local-critical", pid=2)
    assert interrupted.read_locks(tmp_path, "local") == [{"pid": 1}]
    assert interrupted.read_locks(tmp_path / "absent", "local") == []


def test_lock_is_stale_only_if_its_process_on_this_host_has_exited() -> None:
    exited = subprocess.Popen(["true"])
    exited.wait()
    zombie = subprocess.Popen(["true"])
    os.waitid(os.P_PID, zombie.pid, os.WEXITED | os.WNOWAIT)
    hostname = socket.gethostname()
    assert interrupted.is_stale({"pid": exited.pid, "hostname": hostname})
    assert interrupted.is_stale({"pid": zombie.pid, "hostname": hostname})
    assert not interrupted.is_stale({"pid": os.getpid(), "hostname": hostname})
    assert not interrupted.is_stale({"pid": exited.pid, "hostname": "another"})
    assert not interrupted.is_stale({"hostname": hostname})


def test_lock_of_a_running_process_is_not_released(tmp_path: Path) -> None:
    engine = SimpleNamespace(stack="local", env={"PULUMI_BACKEND_URL": f"file://{tmp_path}"})
    write_lock(tmp_path, "local", pid=os.getpid(), hostname="another")
    interrupted.release_lock(engine)
    write_lock(tmp_path, "local", pid=os.getpid(), hostname=socket.gethostname())
    with pytest.raises(RefusedError, match=rf"stack local is locked by process {os.getpid()}\. Wait for"):
        interrupted.release_lock(engine)


class InterruptedEngine:
    """Fake engine with pending operations. It records the commands that it receives."""

    def __init__(self, *operations: tuple[str, dict[str, Any]]) -> None:
        self.stack = "local"
        self.operations = operations
        self.commands: list[str] = []

    def pending(self) -> list[dict[str, Any]]:
        return [{"type": kind, "resource": pending_resource} for kind, pending_resource in self.operations]

    def read(self, *arguments: str) -> str:
        self.commands += arguments[:2]
        return ""


@pytest.mark.parametrize(
    ("operations", "expected"),
    [
        ([], []),
        ([("creating", LOCAL_RESOURCES[5])], ["refresh", "--clear-pending-creates"]),
        ([("updating", LOCAL_RESOURCES[5])], []),
        ([("creating", LOCAL_RESOURCES[5]), ("creating", resource("aws:ec2/vpc:Vpc", "network"))], []),
    ],
)
def test_pending_creates_are_cleared_only_if_the_cloud_rolls_them_back(
    operations: list[tuple[str, dict[str, Any]]], expected: list[str]
) -> None:
    engine = InterruptedEngine(*operations)
    interrupted.clear_pending_creates(engine)
    assert engine.commands == expected


@pytest.mark.skipif(PULUMI is None, reason="pulumi is not on PATH")
def test_real_pulumi_lock_is_released_only_after_its_process_is_killed(tmp_path: Path) -> None:
    project = Project.begun(tmp_path)
    project.program("import os, time\nwhile os.path.exists('busy'):\n    time.sleep(0.1)\n")
    busy, state, locks = tmp_path / "busy", tmp_path / "state", ".pulumi/locks/**/*.json"
    busy.touch()
    engine = SimpleNamespace(stack="test", env=project.env, read=project.run)
    with project.start("up", "--yes", "--skip-preview") as first:
        try:
            assert waiting.wait_until(lambda: any(path.stat().st_size for path in state.glob(locks)), 60, 0.1)
            with pytest.raises(RefusedError, match=f"stack test is locked by process {first.pid}"):
                interrupted.release_lock(engine)
        finally:
            first.kill()
            busy.unlink()
    interrupted.release_lock(engine)
    assert not interrupted.read_locks(state, "test")
