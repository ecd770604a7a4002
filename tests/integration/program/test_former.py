"""What users of the first release call goes on working under the names that it had then."""

import os
import re
import subprocess
import sys
from importlib.util import find_spec
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[3]
FORMER = ROOT / "former"


def python(*arguments: str) -> str:
    """What Python says in a clone, with the path that `make` gives it."""
    env = {**os.environ, "PYTHONPATH": f"{ROOT}:{FORMER}"}
    return subprocess.run(
        [sys.executable, *arguments], cwd=ROOT, env=env, capture_output=True, text=True, check=True
    ).stdout


def test_a_command_of_the_first_release_runs() -> None:
    assert "master-kill" in python("-m", "drills", "list")
    assert "purge" in python("-m", "providers.local", "--help")


def test_a_program_of_the_first_release_is_given_what_it_imports() -> None:
    program = "from components import control_plane, stack_name; from components.settings import load"
    assert python("-c", f"{program}; print(load.__module__)") == "kube_ha.settings.stack\n"


@pytest.mark.parametrize("file", sorted(FORMER.rglob("*.py")), ids=lambda file: file.relative_to(FORMER).as_posix())
def test_what_a_former_name_stands_for_exists(file: Path) -> None:
    # Read, not imported: that would take the SDKs of all clouds.
    text = file.read_text()
    found = find_spec(text.split("`")[1].removeprefix("python -m "))
    assert found is not None
    defined = Path(str(found.origin)).read_text()
    for names in re.findall(r"^from kube_ha\S+ import (.+)$", text, re.MULTILINE):
        assert all(re.search(rf"\b(def|class|import|,) {name}\b", defined) for name in names.split(", "))
