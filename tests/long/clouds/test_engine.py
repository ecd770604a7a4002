"""The real engine, program and policies on the stand-ins."""

import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.rehearsal.artifacts import made

__all__ = ["made"]

REPOSITORY = Path(__file__).parents[3]
REHEARSAL = (sys.executable, "-m", "tests.emulation.runs")
STACKS = ("dev-aws", "small-aws", "prod-aws")


@pytest.mark.timeout(600)
@pytest.mark.usefixtures("made")
@pytest.mark.parametrize("stack", STACKS)
def test_a_stack_lives_its_whole_life_on_the_emulator(stack: str, tmp_path: Path) -> None:
    played = subprocess.run(
        [*REHEARSAL, "run", "--stack", stack, "--report", str(tmp_path / "page.html")],
        cwd=REPOSITORY, capture_output=True, text=True, check=False,
    )  # fmt: skip
    assert played.returncode == 0, played.stdout + played.stderr
    assert "as promised" in played.stdout
