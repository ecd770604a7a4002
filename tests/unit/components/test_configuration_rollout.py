"""Tests of revision names, and of the component that waits for the machines."""

import json
from types import SimpleNamespace

import pulumi
import pytest

from kube_ha.components import configuration as component
from kube_ha.control_plane.configuration import rollout
from kube_ha.node.base.machine import Role
from kube_ha.node.configuration import DESIRED, PROGRAM, WORKING, Failure, Progress, progress_key
from kube_ha.node.kubernetes import host_configuration
from tests.support.program.configuration import configured, flags
from tests.support.program.recorder import build
from tests.support.program.stacks import settings_of

CONTENTS = {"A": configured(**flags(v=1)), "B": configured(**flags(v=2))}
MASTERS = {f"master-{number}": Role.MASTER for number in (1, 2, 3)}
MEMBERS = {f"member-{number}": Role.MEMBER for number in (1, 2, 3, 4, 5)}
DONE = Progress(applied=MASTERS, workers_done=True)


def first(configuration, key="key"):
    return rollout.revision(configuration, key, attempted="", applied="")


def name(short):
    """Expand a name such as 2-A with the digest of that content."""
    return short and short[:-1] + first(CONTENTS[short[-1]]).name.removeprefix("1-")


@pytest.mark.parametrize(
    ("attempted", "applied", "expected"),
    [
        pytest.param("", "", "1-A", id="first"),
        pytest.param("1-A", "1-A", "1-A", id="unchanged"),
        pytest.param("", "9-A", "9-A", id="unchanged without the component's outputs"),
        pytest.param("9-A", "9-A", "10-B", id="changed"),
        pytest.param("1-A", "", "2-A", id="retry of the first"),
        pytest.param("2-B", "1-A", "3-B", id="retry"),
        pytest.param("2-B", "1-A", "3-A", id="revert"),
        pytest.param("3-A", "1-A", "4-A", id="interrupted revert"),
    ],
)
def test_revision_name(attempted, applied, expected):
    revision = rollout.revision(CONTENTS[expected[-1]], "key", attempted=name(attempted), applied=name(applied))
    assert revision.name == json.loads(revision.control_plane)["revision"] == name(expected)


def test_digest_depends_on_the_clusters_secret_but_not_on_the_order_of_settings():
    one, other = configured(**flags(v=1, event_ttl="1h")), configured(**flags(event_ttl="1h", v="1"))
    assert first(one) == first(other)
    assert first(one).name != first(one, "other key").name


def test_workers_digest_changes_only_with_their_files():
    def digests(**changes):
        revision = first(configured(**changes))
        assert json.loads(revision.control_plane)["workers"] == json.loads(revision.workers)["digest"]
        return revision.name, json.loads(revision.workers)["digest"]

    one, other = (digests(workers=[{"name": "a", "kubelet": {"maxPods": pods}}]) for pods in (1, 2))
    assert not set(one) & set(other)
    assert digests(**flags(v=1))[1] == host_configuration.DEFAULT


@pytest.mark.parametrize(
    ("stack", "progress", "expected"),
    [
        ("local", DONE, True),
        ("local", Progress(applied=MASTERS), False),
        ("local", Progress(applied={"master-1": Role.MASTER}, workers_done=True), False),
        ("local-critical", DONE, False),
        ("local-critical", Progress(applied=MASTERS | MEMBERS, workers_done=True), True),
    ],
)
def test_rollout_is_done_when_every_machine_has_it(stack, progress, expected):
    assert rollout.is_done(progress, settings_of(stack).topology) is expected


@pytest.fixture
def deploy(monkeypatch):
    """Return a function that deploys content A. Each poll takes ten minutes and gets the next of `answers`."""
    events = []
    monkeypatch.setattr(component, "downloads", SimpleNamespace(is_mocked=lambda: False))
    monkeypatch.setattr(component, "POLL_SECONDS", 0)
    monkeypatch.setattr(component, "time", SimpleNamespace(monotonic=lambda: 600 * events.count("poll")))

    def run(*answers, applied="", preview=False):
        def put(key, content, opts):
            return pulumi.CustomResource(
                "test:index:Object", key, {"a": content.apply(lambda _: events.append(key))}, opts
            )

        def get(bucket, key):
            assert (bucket, key) == ("bucket", progress_key("uid", name("1-A")))
            events.append("poll")
            answer = answers[events.count("poll") - 1]
            return answer and answer.model_dump_json().encode()

        def program():
            uid, secret, bucket = map(pulumi.Output.from_input, ("uid", "key", "bucket"))
            args = component.ConfigurationArgs(
                configuration=CONTENTS["A"],
                topology=settings_of("local").topology,
                uid=uid,
                secret=secret,
                attempted=applied,
                applied=applied,
                bucket=bucket,
                put=put,
                get=get,
            )
            return component.Configuration("shop", args).applied

        build(program, "shop", preview=preview)

    return run, events


def test_working_configuration_is_written_after_the_machines_have_applied_it(deploy):
    run, events = deploy
    run(None, *(Progress(notes={"master-1": f"step {step}"}) for step in range(5)), DONE)
    assert [event for event in events if not event.startswith("artifacts/")] == [
        PROGRAM,
        DESIRED,
        *["poll"] * 7,
        WORKING,
    ]
    assert events.index(host_configuration.WORKING) > 8


@pytest.mark.parametrize("options", [{"applied": name("1-A")}, {"preview": True}])
def test_unchanged_update_and_preview_do_not_wait(deploy, options):
    run, events = deploy
    run(**options)
    assert WORKING in events


@pytest.mark.parametrize(
    ("answers", "message"),
    [
        (
            [Progress(failure=Failure(revision="1", machine="master-2", message="Error: bad"))],
            "master-2 rejected.*\nError: bad",
        ),
        (
            [Progress(notes={"a": "waiting", "b": "restarting"})] * 5,
            r"no progress for 30 minutes \(0 of 3 .*settings; b: restarting\)",
        ),
    ],
)
def test_failure_or_stall_fails_the_update_and_keeps_the_working_configuration(deploy, answers, message):
    run, events = deploy
    with pytest.raises(pulumi.RunError, match=message):
        run(*answers)
    assert not {WORKING, host_configuration.WORKING} & set(events)
