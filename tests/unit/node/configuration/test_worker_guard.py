"""The application checks run on a worker unless the revision changes nothing there."""

from pathlib import Path
from unittest.mock import Mock

import pytest

from kube_ha.control_plane.configuration.build import UserConfiguration
from kube_ha.control_plane.configuration.rollout import revision
from kube_ha.control_plane.published_programs import SAVED, Programs
from kube_ha.node.configuration import Configuration, workers
from kube_ha.node.configuration.worker_guard import WorkerGuard
from kube_ha.node.kubernetes.host_configuration import DEFAULT, LABEL
from kube_ha.node.verify import guard
from kube_ha.toolchain.machines.bundle import Bundle
from tests.unit.node.verify.test_decisions import node


@pytest.mark.parametrize(
    ("label", "program", "files", "is_checked"),
    [
        (DEFAULT, "first", {}, False),
        (DEFAULT, "second", {}, True),
        (DEFAULT, "first", {"/etc/a": "b"}, True),
        ("settings", "first", {}, True),
    ],
)
def test_only_a_worker_that_changes_is_checked(monkeypatch, label, program, files, is_checked):
    programs = Programs(Bundle(Path(), "agent"), Bundle(Path(), program))
    is_first = programs.has_first_worker({SAVED: {"worker": ["first", "first"]}})
    settings = UserConfiguration(worker_files=files)
    new = revision(settings, "key", attempted="", applied="", programs=programs, has_first_worker_program=is_first)
    context = Mock(configuration=Configuration.model_validate_json(new.control_plane))
    monkeypatch.setattr(workers, "read_plan", lambda _: workers.plan([node("w", {LABEL: label})], "new", "new/1"))
    monkeypatch.setattr(workers, "ask", ask := Mock())
    monkeypatch.setattr(guard, "before", before := Mock())
    WorkerGuard("1").advance(context)
    ask.assert_called_once_with(context, ["w"])
    assert before.called is is_checked
