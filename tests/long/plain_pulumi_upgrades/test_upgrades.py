"""Change the versions of `dev-aws` with a booted worker, using only `pulumi` commands."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from kube_ha.releases import NEWEST_ETCD
from kube_ha.toolchain.tools import versions
from tests.emulation.runs import self_managed_aws
from tests.emulation.runs.plain_pulumi import OLDER, RELEASE_VARIABLE
from tests.support import releases
from tests.support.emulation.plain_pulumi import run_case

pytestmark = pytest.mark.timeout(3600)


def test_one_update_changes_the_minor_version_in_a_safe_order(tmp_path):
    with versions.use_release(OLDER, NEWEST_ETCD):
        self_managed_aws.prepare()
    assert run_case("dev-aws", "versions", tmp_path) == [("create", True), ("upgrade", True), ("downgrade", True)]


@pytest.fixture
def previous_release(monkeypatch):
    """Let the release fetch its own pinned files in advance, because the emulated region has no internet access."""
    with releases.copied_cache() as variables:
        (source := Path(variables["XDG_CACHE_HOME"], "source")).mkdir()
        releases.extract(releases.COMMITS["0.4.0"], source)
        command = [sys.executable, "-m", "kube_ha.toolchain.machines.cloud_artifacts", "aws"]
        subprocess.run(command, cwd=source, env=os.environ | variables, check=True)
        monkeypatch.setenv(RELEASE_VARIABLE, variables["XDG_CACHE_HOME"])
        yield


@pytest.mark.usefixtures("previous_release")
def test_cluster_of_the_previous_release_is_updated_under_load_and_goes_back(tmp_path):
    assert run_case("dev-aws", "previous-release", tmp_path) == [("update", True), ("return", True)]
