"""The image that a group gets once the user has removed `machines.image`."""

import pytest

from kube_ha.components.aws.self_managed.launch_history import INHERITED, ROLLOUT, TEMPLATE, WORKING, LaunchHistory
from kube_ha.components.aws.self_managed.worker_group import TYPE
from kube_ha.components.deployed import Deployed

NAMED = {"groupName": "shop-workers-1f"}


@pytest.mark.parametrize(
    ("group", "rollout", "image"),
    [
        pytest.param(NAMED, None, "ami-deployed", id="cluster of 0.4.0"),
        pytest.param(NAMED, {}, "ami-deployed", id="interrupted update from 0.4.0"),
        pytest.param({**NAMED, INHERITED: {"imageId": "ami-old"}}, {}, "ami-old", id="failed update from 0.4.0"),
        pytest.param({}, {}, "ami-default", id="interrupted creation"),
        pytest.param({**NAMED, INHERITED: {}}, {}, "ami-default", id="failed creation"),
        pytest.param({}, {WORKING: {"shop-other": {"imageId": "ami-good"}}}, "ami-default", id="interrupted new group"),
        pytest.param(NAMED, {WORKING: {"shop-workers": {"imageId": "ami-good"}}}, "ami-good", id="failed update"),
    ],
)
def test_only_an_image_that_has_worked_is_kept(group, rollout, image):
    resources = {(TEMPLATE, "shop-workers"): {"imageId": "ami-deployed"}, (TYPE, "shop-workers"): group}
    if rollout is not None:
        resources[ROLLOUT, "shop"] = rollout
    history = LaunchHistory.read(Deployed(resources), "shop", TYPE, "shop-workers")
    value, ignored = history.choose("imageId", "ami-default", is_chosen=False)
    assert ("ami-deployed" if ignored else value) == image
