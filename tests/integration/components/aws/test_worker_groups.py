"""Tests of the user data of worker groups on AWS."""

from collections.abc import Callable

import pytest

from kube_ha.node.boot.cloud_init import LIMIT_BYTES
from kube_ha.node.program import WORKER_INDEX
from kube_ha.toolchain.image.catalogue import WORKER_ARTIFACT_PATHS
from tests.support.aws.stacks import user_data
from tests.support.aws.worker_groups import stack, template
from tests.support.program.recorder import Registration
from tests.support.rendering.worker import described_by

__all__ = ["stack"]


@pytest.mark.parametrize("name", ["general", "batch"])
def test_user_data_is_valid_fits_and_refers_to_uploaded_files(
    name: str, stack: list[Registration], accepted: Callable[..., object], tool: Callable[[str], str]
) -> None:
    text = user_data(template(stack, name))
    assert len(text.encode()) < LIMIT_BYTES - 1024
    files = described_by(text).files
    assert {file.path for file in files} == set(WORKER_ARTIFACT_PATHS.values())
    uploaded = {resource.inputs["key"] for resource in stack if resource.type.endswith(":BucketObjectv2")}
    assert {WORKER_INDEX, *(file.key for file in files)} <= uploaded
    accepted(text, tool("cloud-init"), "schema", "--config-file", "{}")
