"""The Debian release of a stack's machines, and shell access to its workers."""

import pytest

from kube_ha.components.aws import images
from kube_ha.node.workers import worker
from kube_ha.node.workers.specification import SESSION_MANAGER_UNIT
from tests.support.aws.stacks import Aws, register, user_data
from tests.support.program.recorder import inputs_of, of_type
from tests.support.program.stacks import settings_of
from tests.support.rendering.worker import described_by


def test_new_stack_uses_debian_13():
    aws = Aws()
    aws.answers["aws:ssm/getParameter:getParameter"] = lambda arguments: {"value": arguments["name"]}
    templates = inputs_of(register("prod-aws", None, aws=aws), "LaunchTemplate").values()
    assert {template["imageId"] for template in templates} == {"/aws/service/debian/release/13/latest/amd64"}


@pytest.mark.parametrize(("saved", "release"), [({"zones": []}, 12), ({images.SAVED_RELEASE: 13.0}, 13)])
def test_new_group_of_a_running_stack_gets_the_release_of_the_first_update(saved, release):
    assert images.default_release(saved) == release


@pytest.mark.parametrize("enabled", [False, True])
def test_workers_get_session_manager_only_on_request(enabled):
    settings = settings_of("small-aws", workers=[{"name": "general"}], machines={"workerSessionManager": enabled})
    registered = register("small-aws", settings)
    described = described_by(user_data(of_type(registered, "LaunchTemplate")["small-aws-workers-general"]))
    assert (SESSION_MANAGER_UNIT in worker.units(described)) is enabled
    assert (
        "ssmmessages:OpenDataChannel" in inputs_of(registered, "RolePolicy")["small-aws-worker"]["policy"]
    ) is enabled
