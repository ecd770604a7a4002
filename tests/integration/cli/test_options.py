"""What is typed is refused by its name before anything is asked of a stack, or read as it was meant."""

import io
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from kube_ha.cli import __main__ as command_line
from kube_ha.cli.confirmation import confirm
from kube_ha.cli.refused import RefusedError


def test_a_file_in_a_folder_that_is_not_there_is_named_as_it_was_typed(tmp_path: Path) -> None:
    assert command_line.new(tmp_path / "snap.db") == tmp_path / "snap.db"
    with pytest.raises(RefusedError, match=r"FILE=backups/snap\.db: there is no folder backups; make it first"):
        command_line.new(Path("backups/snap.db"))


def test_a_tilde_that_the_shell_left_is_the_home_folder() -> None:
    """zsh and sh do not expand it in `FILE=~/keys.json`."""
    parse = command_line.parser().parse_args
    for name in ("recovery-keys", "fetch-snapshot", "adopt-keys"):
        assert parse([name, "local", "~/a"]).file == Path.home() / "a"
    assert parse(["restore", "local", "--from", "~/a"]).source == Path.home() / "a"
    assert parse(["monitoring", "local", "~/a"]).folder == Path.home() / "a"
    assert parse(["adopt-keys", "local", "~keys.json"]).file == Path("~keys.json")


def test_ctrl_d_at_a_question_is_no(monkeypatch: pytest.MonkeyPatch) -> None:
    ended = io.StringIO()
    monkeypatch.setattr(ended, "isatty", lambda: True)
    monkeypatch.setattr(sys, "stdin", ended)
    with pytest.raises(RefusedError, match="nothing was changed"):
        confirm("local", "restore it")


def test_a_time_is_repeated_as_it_was_read(capsys: pytest.CaptureFixture[str]) -> None:
    assert command_line.moment("18.12.2025 10:00 UTC") == "2025-12-18T10:00:00+00:00"
    assert "AT=18.12.2025 10:00 UTC: Thursday 2025-12-18 10:00:00+00:00" in capsys.readouterr().err
    with pytest.raises(RefusedError, match=r"AT=01/02/2025 10:00: 2025-01-02 or 2025-02-01\?"):
        command_line.moment("01/02/2025 10:00")


def test_ctrl_c_ends_a_command_in_one_line(tmp_path: Path) -> None:
    program = "import sys, time, kube_ha.cli; print('runs', flush=True); time.sleep(60)"
    with subprocess.Popen([sys.executable, "-c", program], stdout=subprocess.PIPE, stderr=subprocess.PIPE) as process:
        assert process.stdout is not None
        process.stdout.readline()
        process.send_signal(signal.SIGINT)
        _, said = process.communicate(timeout=60)
    assert said.split() == [b"interrupted"]
    assert process.returncode == -signal.SIGINT
