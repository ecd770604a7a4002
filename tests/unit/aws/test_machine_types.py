"""Machines are of a type that every zone of the stack has, large enough, and all of one architecture."""

from typing import Any

import pulumi
import pytest

from tests.support.aws.stacks import Aws, everywhere, register
from tests.support.program.recorder import Registration
from tests.support.program.stacks import settings_of

OFFERINGS = "aws:ec2/getInstanceTypeOfferings:getInstanceTypeOfferings"


def aws_without(*lacking: tuple[str, str], **described: Any) -> Aws:
    """An AWS whose zones lack some types."""

    def offerings(asked: dict[str, Any]) -> dict[str, Any]:
        every = everywhere(asked)
        pairs = [one for one in zip(every["instanceTypes"], every["locations"], strict=True) if one not in lacking]
        return {"instanceTypes": [name for name, _ in pairs], "locations": [zone for _, zone in pairs]}

    aws = Aws(**described)
    aws.answers[OFFERINGS] = offerings
    return aws


def types(found: list[Registration]) -> dict[str, str]:
    """Role → type of its machines."""
    templates = [one.inputs for one in found if one.type == "aws:ec2/launchTemplate:LaunchTemplate"]
    return {one["tags"]["kube-ha:role"]: one["instanceType"] for one in templates}


def with_types(stack: str, **machines: str) -> Any:
    return settings_of(stack, machines=machines)


def test_the_best_type_that_all_zones_have_is_taken() -> None:
    settings = settings_of("prod-aws")
    assert types(register("prod-aws", settings)) == {"master": "m7a.large", "member": "m7a.medium"}
    scarce = aws_without(("m7a.large", "eu-west-1b"), ("m7i.large", "eu-west-1c"))
    assert types(register("prod-aws", settings, aws=scarce)) == {"master": "m6a.large", "member": "m7a.medium"}


def test_a_type_that_a_zone_lacks_is_refused_with_the_zone() -> None:
    says = r"kube-ha:machines.masterType: eu-west-1b does not offer x9.large; set a type that all of the stack's zones"
    with pytest.raises(pulumi.RunError, match=says):
        register(
            "small-aws", with_types("small-aws", masterType="x9.large"), aws=aws_without(("x9.large", "eu-west-1b"))
        )


def test_a_machine_with_too_little_memory_is_refused_before_anything_is_made() -> None:
    says = r"kube-ha:machines.masterType: t3.micro has 1024 MiB of memory; a control plane node needs 4096 MiB or more"
    with pytest.raises(pulumi.RunError, match=says):
        register("small-aws", with_types("small-aws", masterType="t3.micro"), aws=Aws(memory_mib=1024))


def test_a_machine_for_which_debian_has_no_image_is_refused() -> None:
    with pytest.raises(pulumi.RunError, match=r"x9.large is mips; accepted: x86_64, arm64"):
        register("small-aws", with_types("small-aws", masterType="x9.large"), aws=Aws(architecture="mips"))


def test_the_other_roles_take_the_architecture_of_the_type_that_is_named() -> None:
    found = register("prod-aws", with_types("prod-aws", masterType="c8g.large"), aws=Aws(architecture="arm64"))
    assert types(found) == {"master": "c8g.large", "member": "m7g.medium"}


@pytest.mark.parametrize(("stack", "setting"), [("dev-aws", "masterType"), ("prod-aws", "memberType")])
def test_a_machine_that_would_not_find_its_etcd_volume_is_refused(stack: str, setting: str) -> None:
    says = rf"kube-ha:machines.{setting}: t2.medium does not attach volumes by NVMe, .* set a Nitro type"
    with pytest.raises(pulumi.RunError, match=says):
        register(stack, with_types(stack, **{setting: "t2.medium"}), aws=Aws(nvme="unsupported"))


def test_a_machine_without_an_etcd_volume_needs_no_nvme() -> None:
    found = register("prod-aws", with_types("prod-aws", masterType="m4.large"), aws=Aws(nvme="unsupported"))
    assert types(found)["master"] == "m4.large"
