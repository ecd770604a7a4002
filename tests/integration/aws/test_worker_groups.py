"""Groups of workers on AWS: machines that join, keep their distance from the control plane's, and leave in order."""

from collections.abc import Callable

import pytest

from kube_ha.node.boot.cloud_init import LIMIT_BYTES
from kube_ha.node.kubernetes import failover
from kube_ha.toolchain.image.catalogue import WORKER_ARTIFACT_PATHS
from tests.support.aws.stacks import user_data
from tests.support.aws.worker_groups import stack, template
from tests.support.program.recorder import Registration

__all__ = ["stack"]


@pytest.mark.parametrize("name", ["general", "batch"])
def test_the_user_data_is_accepted_fits_and_names_files_that_are_in_the_bucket(
    name: str, stack: list[Registration], accepted: Callable[..., object], tool: Callable[[str], str]
) -> None:
    text = user_data(template(stack, name))
    assert len(text.encode()) < LIMIT_BYTES - 1024
    assert {path for path in (*WORKER_ARTIFACT_PATHS.values(), failover.PROGRAM) if path not in text} == set()
    uploaded = {one.inputs["key"] for one in stack if one.type.endswith(":BucketObjectv2")}
    wanted = {word for word in text.replace("\\n", " ").split() if word.startswith("artifacts/")}
    assert len(wanted) == len(WORKER_ARTIFACT_PATHS)
    assert wanted <= uploaded
    accepted(text, tool("cloud-init"), "schema", "--config-file", "{}")
