"""Tags of the user's are on everything that can carry them, what a group launches included."""

import pytest

from tests.support.aws.stacks import register
from tests.support.program.recorder import Registration, inputs_of
from tests.support.program.stacks import settings_of

TAGS = {"Team": "platform", "Cost Center": "42"}


@pytest.fixture(scope="module")
def found() -> list[Registration]:
    return register("small-aws", settings_of("small-aws", tags=TAGS))


def test_machines_their_volumes_and_interfaces_have_them(found: list[Registration]) -> None:
    for template in inputs_of(found, "LaunchTemplate").values():
        launched = {one["resourceType"]: one["tags"] for one in template["tagSpecifications"]}
        assert TAGS.items() <= launched["volume"].items()
        assert TAGS.items() <= launched["network-interface"].items()
        # EC2 refuses an instance with a space in a key of its tags, where its metadata has them.
        assert launched["instance"]["Team"] == "platform"
        assert "Cost Center" not in launched["instance"]


def test_groups_have_them_and_hand_on_what_an_instance_takes(found: list[Registration]) -> None:
    for group in inputs_of(found, "Group").values():
        handed_on = {tag["key"]: tag["propagateAtLaunch"] for tag in group["tags"]}
        assert (handed_on["Team"], handed_on["Cost Center"]) == (True, False)


def test_objects_have_none_since_s3_takes_ten(found: list[Registration]) -> None:
    assert all(
        one["overrideProvider"] == {"defaultTags": {"tags": {}}} for one in inputs_of(found, "BucketObjectv2").values()
    )
