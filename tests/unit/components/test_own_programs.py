"""A change of kube-ha's own code changes no machine's template, and starts a rollout in place."""

import hashlib
from dataclasses import replace

import pytest

from kube_ha.control_plane.published_programs import SAVED, Programs
from kube_ha.toolchain.machines import bundle
from tests.support import control_planes
from tests.support.program.stacks import settings_of


def templates(stack):
    registered = control_planes.register(stack, settings_of(stack, workers=[{"name": "general"}]))
    found = {entry.name: entry.inputs["userData"] for entry in registered if "userData" in entry.inputs}
    return found, {entry.inputs.get("key") for entry in registered}


@pytest.mark.parametrize("stack", ["local", "prod-aws"])
def test_other_code_changes_the_uploads_but_no_user_data(stack, monkeypatch):
    build, (user_data, keys) = bundle.build, templates(stack)

    def other(*arguments, **options):
        built = build(*arguments, **options)
        return replace(built, sha256=hashlib.sha256(built.sha256.encode()).hexdigest())

    monkeypatch.setattr(bundle, "build", other)
    new_user_data, new_keys = templates(stack)
    assert len(user_data) > 1
    assert new_user_data == user_data
    assert len(new_keys - keys) == 2


def test_the_index_names_the_previous_program_and_does_not_change_after_a_success(tmp_path):
    def programs(name):
        return Programs(bundle.Bundle(tmp_path / name, name), bundle.Bundle(tmp_path / "w", "w"))

    first = {SAVED: programs("a").to_save({})}
    second = {SAVED: programs("b").to_save(first)}
    assert second[SAVED] == {"agent": ["b", "a"], "worker": ["w", "w"]}
    assert programs("b").uploads(first) == programs("b").uploads(second)
    assert [programs("b").differ_from(saved) for saved in ({}, first, second)] == [False, True, False]


def test_the_archive_of_a_failed_first_update_starts_a_rollout_only_if_it_is_another(tmp_path):
    old, new = (bundle.Bundle(tmp_path, digit * 64) for digit in "01")
    assert [Programs(new, new).differ_from({}, [f"shop-{left.key}"]) for left in (old, new)] == [True, False]
