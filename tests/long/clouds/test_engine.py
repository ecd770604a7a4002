"""The real Pulumi engine, program and policies run against the mock providers."""

import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.emulation.artifacts import made

__all__ = ["made"]

REPOSITORY = Path(__file__).parents[3]
EMULATED_RUN = (sys.executable, "-m", "tests.emulation.runs")
STACKS = ("dev-aws", "small-aws", "prod-aws")


@pytest.mark.timeout(600)
@pytest.mark.usefixtures("made")
@pytest.mark.parametrize("stack", STACKS)
def test_stack_lifecycle_on_the_emulator(stack: str, tmp_path: Path) -> None:
    result = subprocess.run(
        [*EMULATED_RUN, "run", "--stack", stack, "--report", str(tmp_path / "page.html")],
        cwd=REPOSITORY, capture_output=True, text=True, check=False,
    )  # fmt: skip
    assert result.returncode == 0, result.stdout + result.stderr
    assert f"{stack}: passed after " in result.stdout
