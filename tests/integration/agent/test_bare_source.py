"""What a machine gets is the source's code: all of it, and nothing that a clean-up changes."""

import ast
import subprocess
import sys
from pathlib import Path

import pytest

from kube_ha.node.boot import bare_source
from kube_ha.node.boot.bare_source import bare

SOURCE = '''\
"""What it is for."""

import os


class Error(Exception):
    """Raised."""


class Place:
    # A remark.
    name: str = "a # b"
    """Of the place."""
    pair = (1,)
    text = f"""{os.name:>{3}} {'x' + "y"!r} ü {{}}

      # stays
    """

    def say(self, *words: str) -> str:
        """Say it."""
        return words[0][1:] if words else ", ".join(word.upper() for word in words)
'''

CLEANED = '''\
import os
class Error(Exception): # Nothing more.
    pass


class Place:
    name: str = "a # b"
    pair = (1,)
    text = f"""{os.name:>{3}} {'x' + "y"!r} ü {{}}

      # stays
    """
    def say(
        self,
        *words: str,
    ) -> str:
        """In other words."""

        # And why.
        return words[0][1:] if words else ", ".join(
            word.upper() for word in words
        )
'''

BARE = '''\
import os
class Error(Exception):
    pass
class Place:
    name: str = "a # b"
    pair = (1,)
    text = f"""{os.name:>{3}} {'x' + "y"!r} ü {{}}

      # stays
    """
    def say(self, * words: str) -> str:
        return words[0][1:] if words else ", ".join(word.upper() for word in words)
'''


@pytest.mark.parametrize("source", [SOURCE, CLEANED], ids=["source", "cleaned"])
def test_a_clean_up_changes_nothing_whichever_python_builds_it(source: str) -> None:
    assert bare(source) == BARE


@pytest.mark.parametrize(
    "change", [("1,", "2,"), ("a # b", "a  # b"), ("      # stays", "     # stays"), ("upper", "lower")]
)
def test_any_other_change_is_one(change: tuple[str, str]) -> None:
    assert bare(SOURCE.replace(*change)) != BARE


def test_all_of_the_agents_code_means_the_same() -> None:
    for path in Path(bare_source.__file__).parent.rglob("*.py"):
        source = path.read_text()
        assert ast.dump(without_docstrings(source)) == ast.dump(without_docstrings(bare(source))), path


def without_docstrings(source: str) -> ast.Module:
    tree = ast.parse(source)
    for node in ast.walk(tree):
        if isinstance(body := getattr(node, "body", None), list):
            kept = [one for one in body if not (isinstance(one, ast.Expr) and isinstance(one.value, ast.Constant))]
            node.body = kept or [ast.Pass()]  # type: ignore[attr-defined]
    return tree


def test_a_line_of_a_machines_traceback_is_found_in_the_source(tmp_path: Path) -> None:
    file = tmp_path / "place.py"
    file.write_text(SOURCE)
    line = next(number for number, text in enumerate(BARE.splitlines(), start=1) if "return" in text)
    command = [sys.executable, "-m", "kube_ha.node.boot.bare_source", str(file), str(line)]
    answer = subprocess.run(command, capture_output=True, text=True, check=True).stdout
    assert answer.startswith(f"{file}:22: return words[0]")
