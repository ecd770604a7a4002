"""Every stack of the repository registers what its file in `previews/` says, a line a resource.

A change of these files is a change of users' stacks: read it, best with `git diff --word-diff`. They hold values; the
rules that values follow, and what waits for what, have tests of their own.
"""

import json
import re
from contextlib import suppress
from difflib import unified_diff
from pathlib import Path
from typing import Any

import pytest
from google.protobuf.json_format import MessageToDict
from pulumi.runtime.rpc import _special_secret_sig, _special_sig_key

from kube_ha.offline.plugins.messages import restore_integers
from tests.support.planes import built
from tests.support.program.recorder import Registration
from tests.support.program.stacks import NAMES

FOLDER = Path(__file__).parent / "previews"
REWRITE = "python -m tests.unit.program.test_previews"

REFERENCES = ("parent", "provider", "deletedWith")
OPTIONS = ("protect", "retainOnDelete", "ignoreChanges", "replaceOnChanges", "customTimeouts")
CHANGING = re.compile(r"userData|source|image|checksums|\w+Pem")
"""Inputs that change with the agent, with the folder of the checkout, or with every run."""
HASH = re.compile(r"[0-9a-f]{16,}")


def steady(given: Any, name: str = "") -> Any:
    """A value as it is on every machine; a text of JSON, such as a policy, as the document that it is."""
    if CHANGING.fullmatch(name):
        return f"<{name}>"
    match given:
        case dict() if given.get(_special_sig_key) == _special_secret_sig:
            return "<secret>"
        case dict():
            return {key: steady(item, key) for key, item in given.items()}
        case list():
            return [steady(item) for item in given]
        case str() if given.startswith("{"):
            with suppress(ValueError):
                return steady(json.loads(given))
    return given


def short(urn: str) -> str:
    """`Vpc dev-aws`, of a URN or of a reference to a provider."""
    _, _, types, name, *_ = urn.split("::")
    return f"{types.rpartition(':')[2]} {name}"


def line(one: Registration) -> str:
    """Type and name, then whatever else a resource says."""
    asked = MessageToDict(one.request)
    said = {key: short(asked[key]) for key in REFERENCES if key in asked and ":Stack::" not in asked[key]}
    said |= {option: asked[option] for option in OPTIONS if option in asked}
    if one.request.deleteBeforeReplaceDefined:
        said["deleteBeforeReplace"] = one.request.deleteBeforeReplace
    more = {
        # An SDK names all former types of a resource by itself.
        "aliases": [alias for alias in asked.get("aliases", ()) if not (one.custom and alias["spec"].get("type"))],
        "inputs": steady(asked.get("object")),
        "outputs": steady({**one.outputs, **dict.fromkeys(one.secret_outputs, "<secret>")}),
    }
    said |= {key: value for key, value in more.items() if value}
    parts = (f"{key}={json.dumps(restore_integers(value), sort_keys=True)}" for key, value in said.items())
    return HASH.sub("<hash>", f"{one.type} {one.name} | {', '.join(parts)}")


def preview(stack: str) -> str:
    return "".join(sorted(f"{line(one)}\n" for one in built(stack)))


def values(text: str) -> list[str]:
    """A line for each value, so that a diff shows no more than what changed."""
    resources = (one.partition(" | ") for one in text.splitlines())
    return [f"{resource}: {part}" for resource, _, said in resources for part in said.split(", ")]


@pytest.mark.parametrize("stack", NAMES)
def test_a_stack_registers_what_is_stored(stack: str) -> None:
    stored, now = (FOLDER / f"{stack}.txt").read_text(), preview(stack)
    if now != stored:
        diff = unified_diff(values(stored), values(now), "stored", "registered", n=1, lineterm="")
        pytest.fail("\n".join((*diff, f"If that is meant: {REWRITE}")), pytrace=False)


def test_every_stack_has_a_file_and_every_file_a_stack() -> None:
    assert {file.stem for file in FOLDER.glob("*.txt")} == set(NAMES), REWRITE


if __name__ == "__main__":
    previews = {FOLDER / f"{stack}.txt": preview(stack) for stack in NAMES}
    for file in set(FOLDER.glob("*.txt")) - previews.keys():
        file.unlink()
    for file, text in previews.items():
        file.write_text(text)
