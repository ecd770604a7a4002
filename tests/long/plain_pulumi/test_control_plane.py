"""`prod-aws` with booted machines, the policy pack and only `pulumi` commands."""

import pytest

from tests.support.emulation.plain_pulumi import run_case


@pytest.mark.timeout(6000)
def test_exit_status_tells_whether_the_machines_run_what_was_declared(tmp_path):
    assert run_case("prod-aws", "control-plane", tmp_path) == [
        ("create", True), ("Ctrl-C", False), ("good roll", True), ("bad image", False), ("up again", False),
        ("revert", True), ("unprotect", True), ("destroy", True),
    ]  # fmt: skip
