"""What a user types reaches its command whole: as one argument, whatever is in it, and a switch only when it is on."""

import subprocess
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[3]
AWKWARD = """my 'own' "keys", *; #1"""


def test_make_hands_on_what_was_typed(tmp_path: Path) -> None:
    shown = tmp_path / "python"
    shown.write_text('#!/bin/sh\nprintf "%s|" "$@" "$ZONE" "$STACK"\n')
    shown.chmod(0o755)
    command = [
        "make",
        "--no-print-directory",
        "worker",
        f"PY={shown}",
        f"SYNCED={shown}",
        f"ZONE={AWKWARD}",
        "STACK=prod-aws",
    ]
    told = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=True).stdout
    assert told == f"-m|kube_ha|--make|worker|{AWKWARD}|prod-aws|"


def test_what_is_no_command_is_refused_with_those_that_are() -> None:
    asked = [sys.executable, "-m", "kube_ha", "upp"]
    refused = subprocess.run(asked, cwd=ROOT, capture_output=True, text=True, check=False)
    assert refused.returncode == 2
    assert "upp: no such command; accepted: new, up, preview" in refused.stderr


@pytest.mark.parametrize(("typed", "meant"), [("STAK", "STACK"), ("stack", "STACK"), ("DRYRUN", "DRY_RUN")])
def test_make_refuses_a_misspelt_variable(typed: str, meant: str) -> None:
    command = ["make", "env", f"PY={sys.executable}", f"SYNCED={sys.executable}", "AWS_PROFILE=mine"]
    assert subprocess.run(command, cwd=ROOT, capture_output=True, check=False).returncode == 0
    done = subprocess.run([*command, f"{typed}=x"], cwd=ROOT, capture_output=True, text=True, check=False)
    assert f"{typed}: no such variable; did you mean {meant}?" in done.stderr
    assert not done.stdout.count("export")
