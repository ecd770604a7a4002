"""Paths, times and interrupts on the command line."""

import io
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from kube_ha.cli.base.confirmation import confirm
from kube_ha.cli.commands import UsageError, backups, base, running
from kube_ha.operations.base.refused import RefusedError


def test_a_file_in_a_missing_directory_is_refused(tmp_path: Path) -> None:
    assert base.writable(tmp_path / "snap.db") == tmp_path / "snap.db"
    with pytest.raises(UsageError, match=r"--file backups/snap\.db: the directory backups does not exist"):
        base.writable(Path("backups/snap.db"))


def test_a_tilde_that_the_shell_did_not_expand_is_the_home_directory() -> None:
    def parse(*words: str) -> dict:
        return running.parse(words)[1].arguments

    for name in ("recovery-keys", "fetch-snapshot", "adopt-keys"):
        assert parse(name, "--file=~/a")["file"] == Path.home() / "a"
    assert parse("restore", "--from=~/a")["source"] == Path.home() / "a"
    assert parse("monitoring", "--folder=~/a")["folder"] == Path.home() / "a"
    assert parse("adopt-keys", "--file=~keys.json")["file"] == Path("~keys.json")


def test_ctrl_d_at_a_question_means_no(monkeypatch: pytest.MonkeyPatch) -> None:
    ended = io.StringIO()
    monkeypatch.setattr(ended, "isatty", lambda: True)
    monkeypatch.setattr(sys, "stdin", ended)
    with pytest.raises(RefusedError, match="nothing was changed"):
        confirm("local", "restore it")


def test_the_parsed_time_is_printed(capsys: pytest.CaptureFixture[str]) -> None:
    assert backups.parse_at("18.12.2025 10:00 UTC") == "2025-12-18T10:00:00+00:00"
    assert "--at 18.12.2025 10:00 UTC: Thursday 2025-12-18 10:00:00+00:00" in capsys.readouterr().err
    with pytest.raises(UsageError, match=r"--at 01/02/2025 10:00: .*ambiguous. Write 2025-01-02 or 2025-02-01"):
        backups.parse_at("01/02/2025 10:00")


def test_ctrl_c_ends_a_command_in_one_line(tmp_path: Path) -> None:
    # If a signal arrives just before a sleep starts, Python handles it only after that sleep.
    program = "import time, kube_ha.cli; print('runs', flush=True); [time.sleep(0.1) for _ in range(600)]"
    with subprocess.Popen([sys.executable, "-c", program], stdout=subprocess.PIPE, stderr=subprocess.PIPE) as process:
        assert process.stdout is not None
        process.stdout.readline()
        process.send_signal(signal.SIGINT)
        _, stderr = process.communicate(timeout=60)
    assert stderr.split() == [b"interrupted"]
    assert process.returncode == -signal.SIGINT
