"""Stacks with keys from kube-ha 0.4.0 keep them, warn, and replace them in a rotation."""

import gzip
import json
from base64 import b64encode, encodebytes, urlsafe_b64encode
from types import SimpleNamespace
from urllib.parse import quote

import pulumi
import pytest

from kube_ha.components import stored_keys
from kube_ha.components.deployed import Deployed
from kube_ha.components.hosts.self_managed.wrapping_keys import WrappingKeys
from kube_ha.components.pki import Pki, PkiArgs, derive_key
from kube_ha.components.stored_keys import RANDOM_ID, RANDOM_PASSWORD
from kube_ha.control_plane import exposed_keys, recovery
from kube_ha.control_plane.exposed_keys import PKI, RANDOM_BYTES
from kube_ha.control_plane.recovery import ENCRYPTION
from kube_ha.settings.state import immutable
from tests.support import leaks
from tests.support.changes.updates import update
from tests.support.program.ca_rotation import NamedKeys, step
from tests.support.program.recorder import build, only

OLD = {(RANDOM_ID, "uid"): "u", (RANDOM_BYTES, ENCRYPTION): "old"}
OLD_HOSTS = Deployed({(RANDOM_BYTES, "s-wrapping-key"): {}})


@pytest.fixture
def run(monkeypatch):
    def run(number=0, stored=None, adopted=None, deployed=None, **args):
        result = SimpleNamespace(warnings=[])
        others = {name: dict.fromkeys(fields, name) for name, fields in recovery.FIELDS.items()}
        monkeypatch.setattr(pulumi.Config, "get", lambda *_: adopted and json.dumps({**others, ENCRYPTION: adopted}))
        monkeypatch.setattr(stored_keys, "find", lambda *_: stored or {})
        monkeypatch.setattr(pulumi, "warn", lambda message, *_: result.warnings.append(message))

        def program():
            result.pki = pki = Pki("s", PkiArgs(keys=step(number), **args))
            wrapping = WrappingKeys(pki, deployed or Deployed(), pki.child)
            keys = pki.secrets[ENCRYPTION].apply(json.loads)
            return pulumi.Output.all(keys=keys, shared=wrapping.shared, hosts=wrapping.secrets).apply(
                vars(result).update
            )

        result.resources = build(program, "s", mocks=NamedKeys())
        assert exposed_keys.are_in_use(map(vars, result.resources)) == bool(result.warnings)
        return result

    return run


def test_the_derivation_never_changes():
    assert derive_key("abc") == "ungWv48Bz+pBQUDeXa4iI7ADYaOWF3qctBD/YfIAFa0="


def test_a_new_stack_has_no_key_as_an_id_and_protects_only_the_keys_in_use(run):
    result = run(1, protect=True)
    assert not result.warnings
    assert RANDOM_BYTES not in {resource.type for resource in result.resources}
    assert {resource.name for resource in result.resources if resource.protect} == {f"s-{ENCRYPTION}", "s-wrapping-key"}


def test_an_old_stack_stays_as_it_is_and_can_return(run):
    result = run(0, OLD, deployed=OLD_HOSTS)
    assert (result.keys, result.hosts) == ({"key": f"s-{ENCRYPTION}"}, {"wrapping-key": "s-wrapping-key"})
    assert not result.pki.has_derived_keys
    assert result.warnings
    assert exposed_keys.are_in_use([{"type": PKI, "outputs": {"uid": "from 0.4.0"}}])


@pytest.mark.parametrize("number", [1, 2, 3])
def test_the_exposed_wrapping_key_never_wraps_a_new_key_and_the_warning_ends_with_the_rotation(run, number):
    result, new = run(number, OLD, deployed=OLD_HOSTS), derive_key("s-wrapping-key-2")
    assert result.hosts == {"wrapping-key": new, "older-wrapping-keys": "s-wrapping-key"}
    assert result.shared == ("s-wrapping-key" if number == 1 else new)
    assert (result.keys["key1"], result.keys["key2"]) == (f"s-{ENCRYPTION}", derive_key(f"s-{ENCRYPTION}-2"))
    assert bool(result.warnings) == (number < 3)


def test_a_rotation_that_an_earlier_release_started_does_not_count(run):
    result = run(3, {**OLD, (RANDOM_BYTES, f"{ENCRYPTION}-2"): "old"}, deployed=OLD_HOSTS)
    assert (result.keys["key"], result.hosts["wrapping-key"]) == (f"s-{ENCRYPTION}-2", "s-wrapping-key")
    assert result.warnings


def test_recovery_keys_carry_their_exposure_to_the_next_stack(run):
    assert run(0, adopted=run(0, OLD).keys).warnings
    rotated = run(3, OLD).keys
    adopting = run(3, adopted=rotated)
    assert (adopting.keys, adopting.warnings) == (rotated, [])
    assert run(3, adopted=rotated, exposes_recovery_keys=True).warnings


@pytest.mark.parametrize(
    ("stored", "adopted", "message"),
    [
        ({**OLD, (RANDOM_PASSWORD, ENCRYPTION): "new"}, None, "exists twice"),
        ({(RANDOM_ID, "uid"): "u"}, None, "is missing"),
        (OLD, {"key": "other"}, "differs from the key in recovery:keys"),
    ],
)
def test_the_key_of_a_running_stack_cannot_change(run, stored, adopted, message):
    with pytest.raises(pulumi.RunError, match=message):
        run(0, stored, adopted, is_running=True)


def test_a_new_stack_saves_the_value_that_only_earlier_releases_refuse():
    second = update("dev-aws", after=update("dev-aws"))
    assert only(second.registrations, "Stash").inputs["input"][immutable.KEY] == immutable.DERIVED_KEYS


@pytest.mark.parametrize(
    "encode",
    [
        lambda key: key.hex().encode(),
        lambda key: urlsafe_b64encode(b"x" + key),
        lambda key: quote(b64encode(key), safe="").encode(),
        lambda key: b64encode(gzip.compress(json.dumps(encodebytes(bytes(41) + key).decode()).encode())),
    ],
)
def test_the_search_for_leaks_finds_an_encoded_key(encode):
    key = bytes(range(224, 256))
    assert any(form in layer for form in leaks.encodings(key) for layer in leaks.layers(b'"%s"' % encode(key)))
