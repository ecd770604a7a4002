"""A rotation of the keys of service accounts and of Secrets: what the program makes for each step, and for no step."""

import json
from functools import partial
from typing import Any

import pulumi
import pytest

from kube_ha.components.pki import Pki, PkiArgs
from kube_ha.control_plane import recovery
from kube_ha.control_plane.machine_document import Identity, keys
from kube_ha.node.boot.machine import Role
from kube_ha.settings.authorities import AuthoritySettings
from kube_ha.settings.stack import load
from tests.support.program.ca_rotation import Named, step
from tests.support.program.recorder import build

SERVICE, ENCRYPTION = "service-account", "encryption-at-rest"

RELEASED = {
    "random:index/randomBytes:RandomBytes s-encryption-at-rest",
    "tls:index/privateKey:PrivateKey s-service-account",
}
"""What the first released version registers for these keys; another name would replace them in every cluster."""


class Keys(Named):
    """Random bytes that say whose they are as well."""

    def new_resource(self, args: Any) -> tuple[str, dict[str, Any]]:
        identity, outputs = super().new_resource(args)
        return identity, {**outputs, **({"base64": args.name} if "base64" in outputs else {})}


def made(settings: AuthoritySettings) -> tuple[dict[str, Any], set[str]]:
    """The secrets, and everything of these keys that is registered."""
    secrets: dict[str, Any] = {}

    def remember(name: str, text: str) -> None:
        secrets[name] = json.loads(text)

    def program() -> list[Any]:
        pki = Pki("s", PkiArgs(keys=settings))
        return [pki.secrets[name].apply(partial(remember, name)) for name in (SERVICE, ENCRYPTION)]

    registered = {f"{one.type} {one.name}" for one in build(program, "s", mocks=Keys())}
    return secrets, {one for one in registered if SERVICE in one or ENCRYPTION in one}


def test_a_stack_of_the_released_version_goes_on_with_its_keys() -> None:
    secrets, registered = made(AuthoritySettings())
    assert registered == RELEASED
    assert secrets == {
        SERVICE: {"public": "s-service-account\n", "key": "s-service-account\n"},
        ENCRYPTION: {"key": "s-encryption-at-rest"},
    }


@pytest.mark.parametrize(
    ("number", "public", "signs", "encrypts"),
    [(1, "{}\n{}-2\n", "{}\n", "{}"), (2, "{}-2\n{}\n", "{}-2\n", "{}-2"), (3, "{}-2\n", "{}-2\n", "{}-2")],
)
def test_what_signs_comes_first_and_no_key_of_secrets_is_forgotten(
    number: int, public: str, signs: str, encrypts: str
) -> None:
    secrets, registered = made(step(number))
    assert secrets[SERVICE] == {"public": public.replace("{}", f"s-{SERVICE}"), "key": signs.format(f"s-{SERVICE}")}
    every = {"key1": f"s-{ENCRYPTION}", "key2": f"s-{ENCRYPTION}-2"}
    assert secrets[ENCRYPTION] == {"key": encrypts.format(f"s-{ENCRYPTION}"), **every}
    assert (f"tls:index/privateKey:PrivateKey s-{SERVICE}" in registered) == (number < 3)
    assert registered >= {one for one in RELEASED if ENCRYPTION in one}


def test_a_cluster_that_goes_on_elsewhere_keeps_its_generation(monkeypatch: pytest.MonkeyPatch) -> None:
    """Its Secrets bear the name of the key that they were encrypted with."""
    pairs = {name: dict.fromkeys(fields, name) for name, fields in recovery.FIELDS.items()}
    kept = {**pairs, ENCRYPTION: {"key": "second", "key1": "first", "key2": "second"}}
    assert recovery.generation(recovery.parse(json.dumps(kept))) == 2
    monkeypatch.setattr(pulumi.Config, "get", lambda *_: json.dumps(kept))
    secrets, registered = made(step(3))
    assert secrets == {SERVICE: kept[SERVICE], ENCRYPTION: kept[ENCRYPTION]}
    assert registered == set()
    secrets, _ = made(step(4))
    assert secrets[SERVICE] == {"public": f"{SERVICE}s-{SERVICE}-3\n", "key": SERVICE}
    assert secrets[ENCRYPTION] == {**kept[ENCRYPTION], "key3": f"s-{ENCRYPTION}-3"}


def test_only_masters_are_replaced_by_a_step() -> None:
    given = {"kube-ha:cloud": "local", "kube-ha:scenario": "critical", "kube-ha:keys": '{"trusted": [1, 2]}'}
    said = {role: keys(load(given), Identity(role=role)).trusted for role in Role}
    assert said == {Role.MASTER: (1, 2), Role.MEMBER: (1,), Role.BALANCER: (1,)}
