"""Check that user tags are on every taggable resource, including those that Auto Scaling groups launch."""

import json

import pytest

from kube_ha.control_plane import workload_tags
from kube_ha.node.addons import ebs
from kube_ha.node.base.machine import Machine
from tests.support.aws.stacks import machine_documents, register
from tests.support.program.recorder import Registration, inputs_of
from tests.support.program.stacks import settings_of

TAGS = {"Team": "platform", "Cost Center": "42"}


@pytest.fixture(scope="module")
def found() -> list[Registration]:
    return register("small-aws", settings_of("small-aws", tags=TAGS))


def test_instances_volumes_and_interfaces_have_user_tags(found: list[Registration]) -> None:
    for template in inputs_of(found, "LaunchTemplate").values():
        launched = {item["resourceType"]: item["tags"] for item in template["tagSpecifications"]}
        assert TAGS.items() <= launched["volume"].items()
        assert TAGS.items() <= launched["network-interface"].items()
        assert TAGS.items() <= launched["instance"].items()
        # EC2 refuses tag keys with spaces on an instance that exposes its tags in instance metadata.
        assert "instanceMetadataTags" not in template["metadataOptions"]


def test_the_volumes_of_pods_get_the_tags(found: list[Registration]) -> None:
    document = next(iter(machine_documents(found).values()))
    assert '"--extra-tags=Cost Center=42,Team=platform"' in json.dumps(ebs.objects(Machine.model_validate(document)))
    add_ons = inputs_of(register("dev-eks", settings_of("dev-eks", tags=TAGS)), "Addon")
    values = json.loads(add_ons["dev-eks-aws-ebs-csi-driver"]["configurationValues"])
    assert values == {"controller": {"extraVolumeTags": TAGS}}


@pytest.mark.parametrize(
    "tag", [{"a": "b,c"}, {"a": "b=c"}, {"a": "$(HOME)"}, {"a": '"'}, {"kubernetes.io/a": "b"}, {"a": "b" * 4000}]
)
def test_a_tag_that_kubernetes_cannot_set_is_named_and_left_out(tag: dict[str, str]) -> None:
    assert workload_tags.select(TAGS | tag) == TAGS
    assert f"lack these tags: {next(iter(tag))}." in workload_tags.describe_omitted(TAGS | tag)


def test_groups_propagate_only_tags_that_are_valid_on_instances(found: list[Registration]) -> None:
    for group in inputs_of(found, "Group").values():
        propagated = {tag["key"]: tag["propagateAtLaunch"] for tag in group["tags"]}
        assert (propagated["Team"], propagated["Cost Center"]) == (True, False)


def test_s3_objects_have_no_tags_because_of_the_limit_of_ten(found: list[Registration]) -> None:
    assert all(
        item["overrideProvider"] == {"defaultTags": {"tags": {}}}
        for item in inputs_of(found, "BucketObjectv2").values()
    )
