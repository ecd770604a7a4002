"""Helpers that damage an etcd member's database and wait for its repair."""

import json
import time
from collections.abc import Iterator
from pathlib import Path

import pytest

from kube_ha.node.agent.etcd.etcdctl import EtcdctlError
from tests.support.agent import processes
from tests.support.agent.processes import eventually
from tests.support.healing.machines import Machines

MARKER = b"a value that nobody else writes 0001"
CHANGED = b"a value that nobody else writes 0002"


@pytest.fixture(scope="module", autouse=True)
def _frequent_checks() -> Iterator[None]:
    """etcd compares the hashes of compactions every second instead of every minute."""
    original = processes._on_loopback

    def adapted(configuration: Path) -> Path:
        path = original(configuration)
        path.write_text(json.dumps({**json.loads(path.read_text()), "compact-hash-check-time": 10**9}))
        return path

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(processes, "_on_loopback", adapted)
        yield


def database(machines: Machines, name: str) -> Path:
    return machines.data(name) / "member/snap/db"


def mark(machines: Machines, name: str) -> None:
    """Write the value, and so much after it that its page is not the one that every commit copies from memory."""
    with machines.client(name) as client:
        assert client.put("marker", MARKER, timeout=10)
        assert all(client.put(f"after{number}", b"x" * 100, timeout=10) for number in range(300))
    eventually(lambda: MARKER in database(machines, name).read_bytes(), "the value is in the file")
    time.sleep(1)


def alter(path: Path) -> None:
    """Change a value where it lies; no checksum of bbolt's covers it."""
    content = path.read_bytes()
    assert MARKER in content
    with path.open("r+b") as file:
        at = content.find(MARKER)
        while at >= 0:
            file.seek(at)
            file.write(CHANGED)
            at = content.find(MARKER, at + 1)


def compared(machines: Machines, name: str, before: int) -> bool:
    """Compact, as API servers do every five minutes; whether a member is not `before` any more."""
    try:
        machines.etcdctl(machines.leader(), "compact", str(machines.status(name).revision))
        time.sleep(4)
        return machines.listed(machines.leader()).get(name, before) != before
    except EtcdctlError:
        return False


def rebuilt(machines: Machines, name: str, before: int) -> None:
    machines.heal()
    assert machines.listed(machines.leader())[name] != before
    assert list((machines.volume(name) / "set-aside").iterdir())


@pytest.fixture
def small(tmp_path: Path) -> Iterator[Machines]:
    """Three members whose databases may have 16 MiB."""
    made = Machines(tmp_path)
    made.quota = 16 * 1024**2
    with made.running():
        yield made


def fill(machines: Machines, keys: int) -> None:
    """Write until etcd refuses; 10 keys again and again, or ever new ones."""
    name = machines.leader()
    with machines.client(name) as client:
        number = 0
        while client.put(f"fill{number % keys}", b"x" * 400_000, timeout=10):
            number += 1
            assert number < 500
