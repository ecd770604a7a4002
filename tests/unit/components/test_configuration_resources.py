"""Tests of the resources that in-place settings create, on the local cloud and on AWS."""

import base64
import json
from functools import cache
from pathlib import Path

import pulumi
import pytest
import yaml
from pulumi.runtime.rpc import UNKNOWN as UNKNOWN_VALUE
from pydantic.alias_generators import to_snake

from kube_ha import program
from kube_ha.components.aws import SelfManagedControlPlane
from kube_ha.components.configuration import APPLIED, TYPE
from kube_ha.components.inputs import unknown
from kube_ha.components.local import LocalControlPlane
from kube_ha.node.boot.cloud_init import LIMIT_BYTES
from kube_ha.node.configuration import DESIRED, PROGRAM, WORKING
from kube_ha.node.kubernetes import host_configuration
from kube_ha.platforms.platform_spec import UNKNOWN
from kube_ha.settings.state.saved_settings import STASH
from tests.support.program.configuration import CA, FILES, POLICY, WEBHOOK, flags, objects, public_text, register, sent
from tests.support.program.stacks import as_engine_config

KEYS = {DESIRED, WORKING, host_configuration.DESIRED, host_configuration.WORKING}
LOGIN = base64.b64encode(b"robot:hunter2-registry").decode()
SECRETS = ("hunter2", LOGIN)
CLOUDS = pytest.mark.parametrize("cloud", ["local", "aws"])


def everything(secret=lambda value: value):
    """Return a value for every in-place setting. `secret` wraps the values that are secrets."""
    return {
        "apiServer": {
            "extraArgs": {"token-auth-file": f"{FILES}/tokens"},
            "certSANs": ["k8s.example.com"],
            "auditPolicy": POLICY,
            "auditWebhook": secret(yaml.dump({**WEBHOOK, "users": [{"user": {"token": "hunter2-webhook"}}]})),
        },
        **flags("controllerManager", v=2),
        "scheduler": {"config": {"parallelism": 4}},
        "etcd": {"extraArgs": {"snapshot-count": 5000}, "quotaGb": 3},
        "featureGates": {"MutablePVNodeAffinity": True},
        "files": [{"name": "tokens", "content": secret("hunter2-file")}],
        "kubelet": {"maxPods": 150},
        "workers": [{"name": "a", "kubelet": {"maxPods": 50}}],
        "registries": [{"host": "a.example", "username": "robot", "password": secret("hunter2-registry"), "ca": CA}],
        "proxy": {"http": secret("http://me:hunter2-proxy@proxy.example")},
        "trustedCertificates": [CA],
        "backups": {"interval": "10m"},
    }


def from_stack_file(cloud, changes, file=Path("missing.yaml"), scenario="critical", **options):
    region = {"region": "eu-west-1"} if cloud == "aws" else {}
    settings = {"cloud": cloud, "scenario": scenario, **region, "workers": [{"name": "a"}], **changes}
    config = as_engine_config({f"kube-ha:{key}": value for key, value in settings.items()})
    return register(lambda: program.control_plane("shop", config, file), cloud=cloud, **options)


def from_component(cloud, arguments, **options):
    """Register a typed component. `arguments` is a function, because an Output needs the program's event loop."""
    component, region = (
        (SelfManagedControlPlane, {"region": "eu-west-1"}) if cloud == "aws" else (LocalControlPlane, {})
    )
    return register(lambda: component("shop", scenario="development", **region, **arguments()), cloud=cloud, **options)


def arguments_of(settings):
    return {to_snake(key): value for key, value in settings.items()}


@cache
def plain_and_configured(cloud):
    return from_stack_file(cloud, {}), from_stack_file(cloud, everything())


def state_after(registered):
    return {
        f"urn:{item.type}::{item.name}": {"type": item.type, "outputs": item.outputs or item.inputs}
        for item in registered
        if item.type in (TYPE, STASH)
    }


def saved(registered):
    (stash,) = (item for item in registered if item.type == STASH)
    return sent(stash)["input"]


@pytest.fixture(autouse=True)
def private_passphrase(monkeypatch):
    monkeypatch.setenv("PULUMI_CONFIG_PASSPHRASE", "not a public passphrase")


@CLOUDS
def test_settings_add_five_objects_and_change_no_other_resource(cloud):
    # Each run has its fake files in another temporary directory. The snapshot alarm follows the backup interval.
    plain, configured = (
        {
            (item.type, item.name): {**sent(item), "image": "", "source": ""}
            for item in registered
            if item.custom and item.type != STASH and item.name != "shop-snapshot"
        }
        for registered in plain_and_configured(cloud)
    )
    assert sum("userData" in inputs for inputs in plain.values()) >= 3
    assert {key: configured[key] for key in plain} == plain
    proxy_rule = ["shop-masters-tcp-80-0.0.0.0/0"] if cloud == "aws" else []
    added = {configured[key].get("key", key[1]) for key in configured.keys() - plain.keys()}
    assert added == {*KEYS, PROGRAM, *proxy_rule}


@CLOUDS
def test_stack_without_the_settings_gets_nothing_new(cloud):
    plain, _ = plain_and_configured(cloud)
    assert not [item.name for item in plain if item.type == TYPE or "configuration" in item.inputs]
    assert not objects(plain)
    assert not [key for key in saved(plain) if key.startswith("configuration")]


def test_worker_with_every_setting_and_many_labels_fits_the_user_data_limit_on_aws():
    # Release 0.2.0 had room for this many labels.
    labels = {f"example.com/label-{number:02}": "v" * 20 for number in range(78)}
    registered = from_stack_file("aws", {**everything(), "workers": [{"name": "a", "labels": labels}]})
    (data,) = (item.inputs["userData"] for item in registered if "-workers-" in item.name and "userData" in item.inputs)
    assert len(base64.b64decode(data)) < LIMIT_BYTES


def test_next_update_keeps_the_revision_or_removes_the_settings_with_a_new_one():
    _, before = plain_and_configured("local")
    unchanged, removed = (
        from_stack_file("local", changes, state=state_after(before)) for changes in (everything(), {})
    )
    assert saved(unchanged) == saved(before)
    assert saved(removed)[APPLIED].startswith("2-")
    assert objects(removed).keys() == KEYS


def assert_secrets_are_only_in_secret_objects(registered):
    contents = {key: json.dumps(sent(item)) for key, item in objects(registered).items()}
    assert all(text in contents[DESIRED] for text in (LOGIN, "hunter2-proxy", "hunter2-file", "hunter2-webhook"))
    assert not [text for text in ("hunter2-file", "hunter2-webhook") if text in contents[host_configuration.DESIRED]]
    for item in registered:
        text = json.dumps([sent(item), item.outputs], default=str)
        if item in objects(registered).values():
            text = public_text(sent(item))
        elif isinstance(data := item.inputs.get("userData"), str) and item.type.startswith("aws:"):
            text += base64.b64decode(data).decode()
        assert not [secret for secret in SECRETS if secret in text], item.name
    assert public_text(saved(registered)) == json.dumps(saved(registered)), "the next update must be able to read them"


@CLOUDS
def test_secrets_of_a_component_are_only_in_secret_objects(cloud):
    assert_secrets_are_only_in_secret_objects(
        from_component(cloud, lambda: arguments_of(everything(pulumi.Output.secret)))
    )


@CLOUDS
def test_secrets_of_a_stack_file_are_only_in_secret_objects(cloud, tmp_path):
    encrypted = {f"kube-ha:{key}": value for key, value in everything(lambda _: {"secure": "v1:abc"}).items()}
    (tmp_path / "stack.yaml").write_text(yaml.dump({"config": encrypted}))
    assert_secrets_are_only_in_secret_objects(
        from_stack_file(cloud, everything(), tmp_path / "stack.yaml", "development")
    )


def test_plain_password_in_a_stack_file_is_refused(tmp_path):
    (tmp_path / "stack.yaml").write_text(yaml.dump({"config": {"kube-ha:registries": everything()["registries"]}}))
    with pytest.raises(pulumi.RunError, match="this login is in plain text"):
        from_stack_file("local", everything(), tmp_path / "stack.yaml")


@pytest.mark.parametrize(
    "arguments",
    [
        lambda: {"api_server": {"extra_args": {"v": unknown(), "token-auth-file": unknown()}}},
        lambda: {"etcd": {"extra_args": {"snapshot-count": unknown()}}},
        lambda: {"api_server": {"cert_sans": [unknown()]}},
        lambda: {"api_server": {"audit_webhook": unknown()}, "files": [{"name": "a", "content": "a"}]},
        lambda: {
            "api_server": {"extra_args": {"token-auth-file": f"{FILES}/a"}},
            "files": [{"name": "a", "content": unknown()}],
        },
        lambda: {"registries": [{"host": "a.example", "username": "a", "password": unknown()}]},
        lambda: {"registries": [{"host": "a.example", "mirrors": [unknown()], "ca": unknown()}]},
        lambda: {"proxy": {"https": unknown()}},
        lambda: {"trusted_certificates": [unknown()]},
    ],
)
def test_unknown_output_makes_the_configuration_unknown_in_a_preview(arguments):
    registered = from_component("local", arguments, preview=True)
    assert UNKNOWN_VALUE in json.dumps(sent(objects(registered)[DESIRED])["content"])
    assert not [item.name for item in registered if UNKNOWN in json.dumps(sent(item))]


def test_typed_arguments_are_snake_case_but_their_content_is_not_renamed():
    arguments = {
        "api_server": {"extra_args": {"v": 2.0}, "cert_sans": ["a.example"], "audit_webhook": {**WEBHOOK, "a_b": 1}},
        "feature_gates": {"MutablePVNodeAffinity": True},
        "kubelet": {"maxPods": 150.0},
        "proxy": {"http": "http://proxy.example", "no_proxy": ["b.example"]},
    }
    content = json.dumps(sent(objects(from_component("local", lambda: arguments))[DESIRED]))
    assert all(text in content for text in ("a.example", "a_b", "MutablePVNodeAffinity=true", "maxPods", "b.example"))


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (lambda: {"api_server": {"extra_args": {"event-tll": 1}}}, "api_server.extra_args.event-tll: "),
        (lambda: {"api_server": {"cert_sans": ["a b"]}}, "api_server.cert_sans: "),
        (lambda: {"feature_gates": {"NoSuchGate": True}}, "feature_gates.NoSuchGate: "),
        (lambda: {"workers": [{"name": "a", "kubelet": {"clusterDomain": "a"}}]}, "workers[0].kubelet.clusterDomain: "),
        (lambda: {"api_server": {"extra_args": {"v": pulumi.Output.secret("2")}}}, "extra_args.v: got a secret value"),
        (lambda: {"schedule_on_control_plane": pulumi.Output.secret(True)}, "schedule_on_control_plane: got a secret"),
        (lambda: {"workers": [{"name": unknown()}]}, "workers[0].name: got an Output"),
    ],
)
def test_error_uses_the_argument_names(arguments, message):
    with pytest.raises(pulumi.RunError) as raised:
        from_component("local", arguments, preview=True)
    assert message in str(raised.value)
