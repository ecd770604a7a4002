"""Tests that a plugin exits silently when interrupted at startup, because the engine prints plugin output."""

import os
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from tests.emulation.runs import environment
from tests.support.agent.processes import eventually

ROOT = Path(__file__).resolve().parents[4]
PLUGINS = (
    *(f"tests/emulation/providers {name}" for name in environment.MOCK_PROVIDERS),
    "kube_ha/offline/plugins tls",
    "kube_ha/local/provider",
)
SLOW = """import pathlib, time
pathlib.Path({started!r}).touch()
for _ in range(600):
    time.sleep(0.1)
"""


@pytest.mark.parametrize("plugin", PLUGINS)
@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_plugin_interrupted_at_startup_prints_nothing(tmp_path: Path, plugin: str, number: signal.Signals) -> None:
    started = tmp_path / "started"
    folder, *name = plugin.split()
    (tmp_path / "grpc.py").write_text(SLOW.format(started=str(started)))
    with subprocess.Popen(
        [sys.executable, str(ROOT / folder), *name, "127.0.0.1:1"],
        env={**os.environ, "PYTHONPATH": str(tmp_path)}, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
    ) as process:  # fmt: skip
        try:
            eventually(started.exists, "the plugin starts its slow import")
            process.send_signal(number)
            output, _ = process.communicate(timeout=20)
        finally:
            process.kill()
    assert (output, process.returncode) == ("", 0)
