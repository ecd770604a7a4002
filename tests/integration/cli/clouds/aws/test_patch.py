"""`kube-ha patch` and the warning about old images, with the emulator's Debian images."""

import time
from unittest.mock import Mock

import pytest

from kube_ha.cli.base.component_engine import ComponentEngine
from kube_ha.cli.clouds.aws import machine_images, session
from kube_ha.cli.status.assess import other_warnings
from kube_ha.cli.status.model import Observations
from kube_ha.cli.upgrades import patch
from kube_ha.operations.base.refused import RefusedError
from tests.emulation.providers.aws.debian_images import OLD_DAYS, image_id
from tests.support.cli.engines import DeployedEngine, resource

OLD = image_id(12, days=OLD_DAYS)
CUSTOM = "ami-12c6146b"


@pytest.fixture
def calls(aws, monkeypatch):
    """Record the changes of the stack file, the update and the wait, in order."""
    recorded = Mock(**{"show_status.return_value": 0})
    monkeypatch.setattr(session, "for_stack", lambda _: aws)
    monkeypatch.setattr(patch, "up", recorded.up)
    monkeypatch.setattr(patch, "show_status", recorded.show_status)
    monkeypatch.setattr(DeployedEngine, "read", recorded.read)
    return recorded


def stack(*images, cloud="aws", control_plane="self-managed"):
    inputs = {"cloud": cloud, "controlPlane": control_plane, "kubernetesVersion": "1.37.2"}
    templates = (resource(machine_images.TEMPLATE, image, imageId=image) for image in images)
    return DeployedEngine({**resource(f"kube-ha:{cloud}:ControlPlane", "prod-aws"), "inputs": inputs}, *templates)


def run(engine, debian=None, *, dry_run=False):
    return patch.patch(engine, debian=debian, dry_run=dry_run, timeout=60)


@pytest.mark.parametrize(
    ("current", "debian", "expected"),
    [
        ([OLD], None, image_id(12)),
        ([OLD], 13, image_id(13)),
        ([image_id(13), OLD], None, image_id(12)),
        ([image_id(13, "arm64", OLD_DAYS)], None, image_id(13, "arm64")),
    ],
)
def test_newest_image_of_the_release_is_set_deployed_and_awaited(calls, current, debian, expected):
    assert run(stack(*current), debian) == 0
    assert [name for name, *_ in calls.mock_calls] == ["read", "up", "show_status"]
    calls.read.assert_called_once_with(
        "config", "set", "--path", "kube-ha:machines.image", expected, "--stack", "prod-aws"
    )


@pytest.mark.parametrize(("timeout", "update_waits"), [(60, False), (patch.DEFAULT_SECONDS, True)])
def test_update_does_not_wait_past_the_users_time_limit(calls, timeout, update_waits):
    patch.patch(engine := stack(OLD), debian=None, dry_run=False, timeout=timeout)
    assert (patch.CALLER_WAITS not in engine.env) is update_waits


def test_dry_run_shows_both_ages_and_changes_nothing(calls, capsys):
    run(stack(OLD), dry_run=True)
    shown = capsys.readouterr().err
    assert all(text in shown for text in ("200 days old", "7 days old", "--debian 13"))
    assert not calls.mock_calls


def test_second_run_only_waits_for_the_machines(calls):
    run(stack(image_id(13)))
    assert [name for name, *_ in calls.mock_calls] == ["show_status"]


def test_component_gets_the_argument_to_set(calls, capsys):
    engine = Mock(spec=ComponentEngine, stack="shop", cluster="prod-aws", resources=stack(OLD).resources)
    run(engine)
    assert image_id(12) in capsys.readouterr().err.partition("In your program")[2]
    assert not calls.mock_calls


@pytest.mark.parametrize(
    ("engine", "debian", "message"),
    [
        (stack(OLD), 11, "--debian 11: .* Use 12 or 13"),
        (stack(CUSTOM), None, f"{CUSTOM} is not an official Debian image"),
        (stack("ami-0000"), None, "ami-0000 is no longer available"),
        (stack(cloud="local"), None, "does not boot from a cloud image"),
        (stack(cloud="gcp", control_plane="managed"), None, "is a managed cluster"),
        (stack(control_plane="managed"), 13, "use their cloud's image"),
    ],
)
def test_refusal_names_the_cause_and_changes_nothing(calls, engine, debian, message):
    with pytest.raises(RefusedError, match=message):
        run(engine, debian)
    assert not calls.mock_calls


@pytest.mark.parametrize(("image", "warns"), [(OLD, True), ("ami-0000", True), (image_id(12), False)])
def test_status_warns_of_an_old_image(aws, image, warns):
    declaration = {"controlPlane": "self-managed", "masters": [], "members": []}
    observed = Observations("prod-aws", time.time(), declaration, images=machine_images.describe(aws, [image]))
    steps = [issue.next_step for issue in other_warnings(observed, {})]
    assert ("Run `kube-ha patch --stack prod-aws`" in steps) is warns
