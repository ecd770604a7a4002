"""Opt in to the minor version after the newest tested one, on a development stack."""

import json

import pytest

from kube_ha.releases import NEWEST, NEXT_MINOR
from kube_ha.toolchain.downloads import published
from kube_ha.toolchain.downloads.fetcher import Fetcher
from kube_ha.toolchain.tools.release_tools import MODULES
from tests.support.machines import clone as clones
from tests.support.machines.upgrading import UP_SECONDS, running_stack

pytestmark = pytest.mark.timeout(5000)


def test_the_next_minor_version_runs_applications_and_can_be_left_again(clone):
    version = published.newest(published.go_versions(MODULES["kubernetes"], Fetcher()), NEXT_MINOR, pre_releases=True)
    if not version:
        pytest.skip(f"no version of Kubernetes {NEXT_MINOR} is published yet")
    with running_stack(clone, clones.WORKERS, NEWEST) as stack:
        assert f"--to {version} (untested" in stack.make("upgrade").output
        assert "allowUntestedVersion" in stack.make("upgrade", f"TO={version}", fails=True).output
        stack.pulumi("config", "set", "kube-ha:allowUntestedVersion", "true")
        for target in (version, NEWEST.kubernetes):
            output = stack.make("upgrade", f"TO={target}", timeout=UP_SECONDS).output
            assert target != version or f"has not tested Kubernetes {NEXT_MINOR}" in output
            assert json.loads(stack.kubectl("get", "--raw=/version"))["gitVersion"] == f"v{target}"
            stack.verify()
