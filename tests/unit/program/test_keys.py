"""Tests of the resources for each step of a rotation of the service account and encryption keys."""

import json
from functools import partial
from typing import Any

import pulumi
import pytest

from kube_ha.components.pki import Pki, PkiArgs, derive_key
from kube_ha.control_plane import recovery
from kube_ha.control_plane.machine_document import Identity, keys
from kube_ha.node.base.machine import Role
from kube_ha.settings.authorities import AuthoritySettings
from kube_ha.settings.stack import load
from tests.support.program.ca_rotation import NamedKeys, step
from tests.support.program.recorder import build

SERVICE, ENCRYPTION = "service-account", "encryption-at-rest"

RESOURCES = {
    "random:index/randomPassword:RandomPassword s-encryption-at-rest",
    "tls:index/privateKey:PrivateKey s-service-account",
}
"""Resources of the first generation. Renaming them would replace the keys in every cluster."""


def build_keys(settings: AuthoritySettings) -> tuple[dict[str, Any], set[str]]:
    """Return the secrets and the registered resources of the two keys."""
    secrets: dict[str, Any] = {}

    def remember(name: str, text: str) -> None:
        secrets[name] = json.loads(text)

    def program() -> list[Any]:
        pki = Pki("s", PkiArgs(keys=settings))
        return [pki.secrets[name].apply(partial(remember, name)) for name in (SERVICE, ENCRYPTION)]

    registered = {f"{resource.type} {resource.name}" for resource in build(program, "s", mocks=NamedKeys())}
    return secrets, {resource for resource in registered if SERVICE in resource or ENCRYPTION in resource}


def test_the_first_generation_keeps_its_names() -> None:
    secrets, registered = build_keys(AuthoritySettings())
    assert registered == RESOURCES
    assert secrets == {
        SERVICE: {"public": "s-service-account\n", "key": "s-service-account\n"},
        ENCRYPTION: {"key": derive_key("s-encryption-at-rest"), "firstUnexposed": "1"},
    }


@pytest.mark.parametrize(
    ("number", "public", "signs", "encrypts"),
    [(1, "{}\n{}-2\n", "{}\n", "{}"), (2, "{}-2\n{}\n", "{}-2\n", "{}-2"), (3, "{}-2\n", "{}-2\n", "{}-2")],
)
def test_signing_key_comes_first_and_all_encryption_keys_are_kept(
    number: int, public: str, signs: str, encrypts: str
) -> None:
    secrets, registered = build_keys(step(number))
    assert secrets[SERVICE] == {"public": public.replace("{}", f"s-{SERVICE}"), "key": signs.format(f"s-{SERVICE}")}
    all_keys = {"key1": derive_key(f"s-{ENCRYPTION}"), "key2": derive_key(f"s-{ENCRYPTION}-2"), "firstUnexposed": "1"}
    assert secrets[ENCRYPTION] == {"key": derive_key(encrypts.format(f"s-{ENCRYPTION}")), **all_keys}
    assert (f"tls:index/privateKey:PrivateKey s-{SERVICE}" in registered) == (number < 3)
    assert registered >= {resource for resource in RESOURCES if ENCRYPTION in resource}


def test_recovered_cluster_keeps_its_key_generation(monkeypatch: pytest.MonkeyPatch) -> None:
    """Each stored Secret refers to its encryption key by name."""
    pairs = {name: dict.fromkeys(fields, name) for name, fields in recovery.FIELDS.items()}
    recovered = {**pairs, ENCRYPTION: {"key": "second", "key1": "first", "key2": "second"}}
    assert recovery.generation(recovery.parse(json.dumps(recovered))) == 2
    monkeypatch.setattr(pulumi.Config, "get", lambda *_: json.dumps(recovered))
    secrets, registered = build_keys(step(3))
    assert secrets == {SERVICE: recovered[SERVICE], ENCRYPTION: recovered[ENCRYPTION]}
    assert registered == set()
    secrets, _ = build_keys(step(4))
    assert secrets[SERVICE] == {"public": f"{SERVICE}s-{SERVICE}-3\n", "key": SERVICE}
    assert secrets[ENCRYPTION] == {
        **recovered[ENCRYPTION],
        "key3": derive_key(f"s-{ENCRYPTION}-3"),
        "firstUnexposed": "3",
    }


def test_key_rotation_step_changes_only_control_plane_nodes() -> None:
    config = {"kube-ha:cloud": "local", "kube-ha:scenario": "critical", "kube-ha:keys": '{"trusted": [1, 2]}'}
    trusted = {role: keys(load(config), Identity(role=role)).trusted for role in Role}
    assert trusted == {Role.MASTER: (1, 2), Role.MEMBER: (1,), Role.BALANCER: (1,)}
