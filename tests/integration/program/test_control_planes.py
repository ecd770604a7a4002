"""Every control plane of the repository, self-managed or managed, in every cloud: the same shape from outside."""

import subprocess
import sys

import pytest

from kube_ha.components.registry import Cloud
from tests.support.program.stacks import NAMES, settings_of

SDKS = {Cloud.LOCAL: None, Cloud.AWS: "pulumi_aws", Cloud.AZURE: "pulumi_azure_native", Cloud.GCP: "pulumi_gcp"}

PROGRAMS = {
    cloud: {
        f"kube_ha.components.{cloud}.{found.control_plane.module}.control_plane"
        for found in map(settings_of, NAMES)
        if found.cloud == cloud
    }
    for cloud in Cloud
}
"""Cloud → the modules of its control planes."""


@pytest.mark.parametrize("cloud", Cloud)
def test_a_program_of_one_cloud_never_imports_anothers_sdk(cloud: Cloud) -> None:
    script = f"import sys, kube_ha.components.base, {', '.join(PROGRAMS[cloud])}; print(*sys.modules)"
    loaded = subprocess.run(
        [sys.executable, "-c", script], capture_output=True, text=True, check=True, timeout=120
    ).stdout.split()
    assert {sdk for other, sdk in SDKS.items() if sdk and other is not cloud}.isdisjoint(loaded)
    own = SDKS[cloud]
    assert own is None or own in loaded
