"""A Pulumi update checks a rotation step before it starts, and finishes the step afterwards."""

import json
from contextlib import nullcontext
from datetime import UTC, datetime
from unittest.mock import Mock

import pytest

from kube_ha.node.etcd.record import Keys
from kube_ha.operations import steps
from kube_ha.operations.base.object_store import ClusterStorage
from kube_ha.operations.base.refused import RefusedError, UnreachableError
from kube_ha.operations.cluster import Cluster
from kube_ha.operations.keys import pod_trust, reencryption, rotation, tokens
from kube_ha.settings.stack import load
from tests.support.agent.memory_cloud import MemoryCloud
from tests.support.program.ca_rotation import step

NAMES = ("master-1", "master-2", "master-3")


@pytest.fixture(autouse=True)
def api(monkeypatch):
    api = Mock()
    api.kubectl.return_value = nullcontext()
    api.signed_since.return_value = datetime(2020, 1, 1, tzinfo=UTC)
    api.old_workers.return_value = api.pods_with_old_tokens.return_value = api.secrets_with_old_tokens.return_value = []
    api.storage.return_value = ClusterStorage("u", MemoryCloud(None, {}, {}))
    for owner, names in {
        Cluster: "kubectl storage", tokens: "signed_since pods_with_old_tokens secrets_with_old_tokens",
        pod_trust: "old_workers", reencryption: "reencrypt_secrets", rotation: "await_bundle",
    }.items():  # fmt: skip
        for name in names.split():
            monkeypatch.setattr(owner, name, getattr(api, name))
    monkeypatch.setattr(rotation, "REGISTRATION_SECONDS", 0)
    return api


def cluster(current, wanted, *, setting="keys", machines=None, saved=None):
    """The numbers are the steps of the last update, this update, each machine and the saved settings."""

    def at(number):
        return {setting: step(number).model_dump()}

    config = {"cloud": "local", "scenario": "production", setting: step(wanted).model_dump_json()}
    result = Cluster(
        name="s",
        stack="s",
        settings=load({f"kube-ha:{key}": value for key, value in config.items()}),
        declaration={"masters": [{"name": name} for name in NAMES], "members": [], **at(current)},
        saved={"rotationSteps": json.dumps(at(current if saved is None else saved))},
    )
    for name, number in zip(NAMES, machines or [current] * 3, strict=False):
        result.storage().store.put(Keys("u").presence(name), json.dumps({"machine": name, **at(number)}).encode())
    return result


def guard(*numbers, is_preview=False, **options):
    rotation.guard(cluster(*numbers, **options), is_preview=is_preview)


@pytest.mark.parametrize(("wanted", "machines"), [(2, [1, 1, 0]), (2, [1, 1]), (0, [1, 1, 2])])
def test_no_variable_allows_a_step_before_all_machines_have_the_previous_step(monkeypatch, wanted, machines):
    monkeypatch.setenv(rotation.NOW_VARIABLE, "yes")
    with pytest.raises(RefusedError, match="has not reached master-3 yet"):
        guard(1, wanted, machines=machines)


def test_a_failed_update_counts_as_a_step():
    with pytest.raises(RefusedError, match="skips a rotation step"):
        guard(2, 0, saved=1)


@pytest.mark.parametrize(("setting", "message"), [("keys", "too early"), ("authorities", "NotReady.*worker-1")])
@pytest.mark.parametrize("number", [1, 2])
def test_a_step_that_cuts_off_clients_needs_the_variable(api, monkeypatch, setting, message, number):
    guard(number, number + 1, setting=setting)
    api.signed_since.return_value, api.old_workers.return_value = datetime.now(UTC), ["worker-1"]
    with pytest.raises(RefusedError, match=f"{message}.*\n.*KUBE_HA_ROTATE_NOW=yes"):
        guard(number, number + 1, setting=setting, is_preview=True)
    monkeypatch.setenv(rotation.NOW_VARIABLE, "yes")
    guard(number, number + 1, setting=setting)


def test_without_the_api_a_step_can_only_be_the_first_or_be_previewed_repeated_or_undone(api, capsys):
    api.kubectl.side_effect = UnreachableError("no route")
    guard(0, 1)
    guard(2, 2, saved=1)
    guard(1, 0, saved=0)
    guard(1, 0, machines=[1, 0, 0])
    guard(1, 2, is_preview=True)
    assert "no route" in capsys.readouterr().err
    with pytest.raises(RefusedError, match="cannot check the rotation step in kube-ha:keys: no route"):
        guard(1, 2)


@pytest.mark.parametrize("numbers", [(2, 3), (1, 0)])
def test_secrets_are_rewritten_before_a_key_is_removed_but_not_by_a_preview(api, numbers):
    guard(*numbers, is_preview=True)
    api.reencrypt_secrets.assert_not_called()
    guard(*numbers)
    api.reencrypt_secrets.assert_called_once()


def test_the_machines_tell_the_step_of_a_release_that_did_not_save_it():
    unchanged, skipping = cluster(3, 3, saved=0), cluster(3, 5, saved=0)
    del unchanged.declaration["keys"], skipping.declaration["keys"]
    rotation.guard(unchanged, is_preview=False)
    with pytest.raises(RefusedError, match="skips a rotation step"):
        rotation.guard(skipping, is_preview=False)


@pytest.mark.parametrize(("setting", "work"), [("keys", "reencrypt_secrets"), ("authorities", "await_bundle")])
def test_the_follow_up_stays_open_until_the_machines_and_the_api_are_ready(api, setting, work):
    rolling = cluster(1, 2, setting=setting, machines=[2, 2, 1])
    (follow_up,) = rotation.follow_ups(rolling.settings)
    assert steps.attempt(follow_up, rolling) == "open"
    api.kubectl.side_effect = [UnreachableError("no route"), nullcontext()]
    assert [steps.attempt(follow_up, cluster(2, 2, setting=setting)) for _ in range(2)] == ["open", "done"]
    getattr(api, work).assert_called_once()
    assert reencryption.is_recorded(api.storage(), 2) == (setting == "keys")
