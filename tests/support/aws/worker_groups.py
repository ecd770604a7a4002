"""A `small-aws` stack with two worker groups."""

from typing import Any

import pytest

from tests.support.aws.stacks import Aws, register
from tests.support.program.recorder import Registration
from tests.support.program.stacks import settings_of

GENERAL = {"name": "general", "labels": {"team": "shop"}}
BATCH: dict[str, Any] = {
    "name": "batch",
    "types": ["m7i.2xlarge", "m7a.2xlarge"],
    "zones": ["eu-west-1a", "eu-west-1b"],
    "min": 0,
    "max": 10,
    "spot": True,
    "taints": ["dedicated=batch:NoSchedule"],
}


def registered(*groups: dict[str, Any], aws: Aws | None = None, **changes: Any) -> list[Registration]:
    return register("small-aws", settings_of("small-aws", workers=list(groups), **changes), aws=aws)


@pytest.fixture(scope="module")
def stack() -> list[Registration]:
    return registered(GENERAL, BATCH, tags={"Cost Center": "42"})


def named(stack: list[Registration], kind: str, name: str) -> Registration:
    (found,) = (
        resource for resource in stack if resource.type.endswith(f":{kind}") and resource.name == f"small-aws-{name}"
    )
    return found


def template(stack: list[Registration], group: str) -> Registration:
    return named(stack, "LaunchTemplate", f"workers-{group}")


def group(stack: list[Registration], name: str) -> Registration:
    return named(stack, "Group", f"workers-{name}")
