"""What a user types reaches its command whole: as one argument, whatever is in it, and a switch only when it is on."""

import re
import sys
from pathlib import Path

import pytest

from kube_ha import __main__ as program
from kube_ha.commands import COMMANDS, Command, Option, Switch, Value, WordsError

ROOT = Path(__file__).resolve().parents[3]
AWKWARD = """my 'own' "keys", *; #1"""
ENOUGH = {"KIND": "haproxy", "FILE": "snapshot.db", "ZONE": "zone-a", "MACHINE": "master-1"}

TAKEN = [
    (name, word.name)
    for name, command in COMMANDS.items()
    for word in command.words
    if isinstance(word, Value | Option) and word.name != "FAULT"
]
SWITCHES = [(name, word) for name, command in COMMANDS.items() for word in command.words if isinstance(word, Switch)]


@pytest.mark.parametrize(("name", "variable"), TAKEN)
def test_a_value_is_one_argument(name: str, variable: str) -> None:
    found = COMMANDS[name].arguments({**ENOUGH, variable: AWKWARD})
    assert any(word.endswith(AWKWARD) for word in found)


def test_every_fault_is_an_argument_of_its_own() -> None:
    found = COMMANDS["drill"].arguments({"FAULT": "leader-cut zone-cut"})
    assert [found[at + 1] for at, word in enumerate(found) if word == "--fault"] == ["leader-cut", "zone-cut"]


@pytest.mark.parametrize(("name", "switch"), SWITCHES)
def test_a_switch_is_on_or_off_as_its_user_says_and_refused_when_that_is_unclear(name: str, switch: Switch) -> None:
    def on(**said: str) -> bool:
        return switch.option in COMMANDS[name].arguments({**ENOUGH, **said})

    assert not on()
    for said in ("", "0", "no", "false"):
        assert not on(**{switch.name: said})
    for said in ("1", "yes", "true"):
        assert on(**{switch.name: said})
    for said in ("off", "nö", "yes no", "1 0"):
        with pytest.raises(WordsError, match=f"{switch.name}={said}: accepted: 1, yes or true; 0, no or false"):
            on(**{switch.name: said})


def test_what_is_missing_is_named_with_an_example() -> None:
    with pytest.raises(WordsError, match="ZONE is not set: ZONE=zone-a"):
        COMMANDS["cut"].arguments({"STACK": "local"})


def test_without_make_the_stack_comes_first_and_needs_no_name() -> None:
    assert program.variables(["prod-aws", "AT=18.12.2026 10:00 UTC"]) == {
        "STACK": "prod-aws",
        "AT": "18.12.2026 10:00 UTC",
    }
    with pytest.raises(WordsError, match="other: STACK is prod-aws already"):
        program.variables(["prod-aws", "other"])


def test_the_makefile_has_every_command() -> None:
    listed = re.search(r"^COMMANDS := ((?:.*\\\n)*.*)", (ROOT / "Makefile").read_text(), re.MULTILINE)
    assert listed is not None
    assert listed[1].replace("\\", "").split() == list(COMMANDS)


@pytest.mark.parametrize(("name", "command"), COMMANDS.items())
def test_the_help_names_what_a_command_needs(name: str, command: Command) -> None:
    needed = {word.name for word in command.words if isinstance(word, Value) and not word.default}
    assert needed <= set(re.findall(r"\b([A-Z_]+)=", command.what)), name


@pytest.mark.parametrize(
    ("words", "says"),
    [
        (["restore", "DRYRUN=1", "YES=1"], "DRYRUN: restore does not take it; accepted: STACK, SNAPSHOT"),
        (["down", "DRY_RUN=1"], "DRY_RUN: down does not take it"),
        (["down", "local", "other"], "other: STACK is local already"),
        (["--make", "down"], "DRY_RUN=1: this command has no dry run; nothing was changed"),
    ],
)
def test_what_a_command_would_ignore_is_refused(
    words: list[str], says: str, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(sys, "argv", ["kube-ha", *words])
    monkeypatch.setenv("DRY_RUN", "1")
    monkeypatch.setattr(program, "run", lambda *_: 0)
    assert program.main() == program.REFUSED
    assert says in capsys.readouterr().err
