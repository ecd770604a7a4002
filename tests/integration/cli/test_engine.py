"""What is said of a stack that is not there, or not up."""

from pathlib import Path

import pytest

from kube_ha.cli import object_store
from kube_ha.cli.engine import Engine, EngineError


def test_an_unknown_stack_is_named_with_those_there_are(tmp_path: Path) -> None:
    (tmp_path / "stacks").mkdir()
    (tmp_path / "stacks/Pulumi.local.yaml").touch()
    with pytest.raises(EngineError, match=r"stack lokal: no file stacks/Pulumi\.lokal\.yaml; there are local"):
        Engine("lokal", tmp_path)


def engine_that_says(text: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Engine:
    (tmp_path / "stacks").mkdir()
    (tmp_path / "stacks/Pulumi.prod-gke.yaml").touch()
    pulumi = tmp_path / "pulumi"
    pulumi.write_text(f'#!/bin/sh\necho "$@" >>"{tmp_path}/told"\necho "error: {text}" >&2\nexit 255\n')
    pulumi.chmod(0o755)
    monkeypatch.setattr("kube_ha.cli.engine.binary", lambda name: pulumi)
    return Engine("prod-gke", tmp_path)


def test_asking_about_a_stack_that_was_never_up_does_not_make_it(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    engine = engine_that_says("no stack named 'prod-gke' found", tmp_path, monkeypatch)
    with pytest.raises(EngineError, match="stack prod-gke is not up"):
        object_store.open_storage(engine)
    assert (tmp_path / "told").read_text().splitlines() == ["stack export --stack prod-gke --non-interactive"]


def test_a_backend_that_does_not_answer_is_no_stack_that_was_never_up(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    engine = engine_that_says("could not list bucket", tmp_path, monkeypatch)
    with pytest.raises(EngineError, match="could not list bucket"):
        engine.resources()


def test_an_engine_that_was_interrupted_ends_as_an_interrupt_and_one_that_failed_as_an_error(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    engine = engine_that_says("cancelled", tmp_path, monkeypatch)
    with pytest.raises(EngineError, match="pulumi up --stack prod-gke failed with exit code 255"):
        engine.run("up")
    pulumi = tmp_path / "pulumi"
    pulumi.write_text("#!/bin/sh\nkill -INT $PPID\nsleep 0.1\nexit 255\n")
    with pytest.raises(KeyboardInterrupt):
        engine.run("up")


def test_the_state_is_exported_again_only_after_what_may_have_changed_it(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    engine = engine_that_says("", tmp_path, monkeypatch)
    answer = '{"deployment": {"resources": [{"type": "a"}]}}'
    (tmp_path / "pulumi").write_text(f"#!/bin/sh\necho \"$1 $2\" >>'{tmp_path}/told'\necho '{answer}'\n")
    for change in (
        lambda: engine.capture("preview"),
        lambda: engine.read("refresh", "--yes"),
        lambda: engine.run("up"),
    ):
        assert engine.resources() == [{"type": "a"}]
        assert engine.pending() == []
        change()
    engine.resources()
    told = [line.strip() for line in (tmp_path / "told").read_text().splitlines()]
    assert told == ["stack export", "preview --non-interactive", "refresh --yes", "stack export", "up", "stack export"]
