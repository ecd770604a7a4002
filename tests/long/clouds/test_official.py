"""The official AWS provider accepts the resources of every AWS stack and of its variants."""

from tests.support.aws.published import variants
from tests.support.aws.published.asked import ask
from tests.support.official.provider import Official


def test_the_provider_accepts_every_resource(tmp_path):
    resources = [
        (resource.token, resource.name, resource.inputs)
        for stack in variants.STACKS.values()
        for resource in ask(*stack)
    ]
    assert Official("aws", tmp_path).refusals(resources) == []
