"""The official AWS provider accepts the resources of every AWS stack and of its variants."""

from tests.support.aws.published import variants
from tests.support.aws.published.recorded_resources import record_resources
from tests.support.official.provider import OfficialProvider


def test_the_provider_accepts_every_resource(tmp_path):
    resources = [
        (resource.token, resource.name, resource.inputs)
        for stack in variants.STACKS.values()
        for resource in record_resources(*stack)
    ]
    assert OfficialProvider("aws", tmp_path).refusals(resources) == []
