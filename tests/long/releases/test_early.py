"""A running cluster of an earlier release moves to this release, with its data and its snapshots."""

import pytest

from tests.support import releases
from tests.support.machines import clone as clones

pytestmark = pytest.mark.timeout(3600)


@pytest.mark.parametrize("version", ["0.1.0", "0.2.0", "0.4.0"])
def test_the_update_keeps_the_data_and_the_snapshots(clone, version):
    with releases.running(clone, clones.DEVELOPMENT, releases.COMMITS[version]) as stack:
        token = releases.create_data(stack)
        snapshot = stack.make("snapshot").output.split()[-1]
        stack.kubectl("create", "configmap", "later")

        releases.check_out(stack.clone)
        stack.up()
        releases.assert_data(stack, token)
        stack.kubectl("get", "configmap", "later")
        stack.verify()
        stack.pulumi("preview", "--expect-no-changes")

        stack.make("restore", f"SNAPSHOT={snapshot}", "YES=1")
        releases.assert_data(stack, token)
        assert "NotFound" in stack.kubectl("get", "configmap", "later", fails=True)
