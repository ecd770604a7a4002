"""A comment in a program that workers run replaces none of them."""

import pytest

from kube_ha.node.kubernetes import draining, failover
from tests.support import planes
from tests.support.program.stacks import settings_of


def user_data():
    registered = planes.register("local", settings_of("local"))
    return next(one.inputs["userData"] for one in registered if one.inputs.get("role") == "worker")


@pytest.mark.parametrize("module", [draining, failover])
def test_only_the_code_of_a_program_is_in_a_local_workers_user_data(module, monkeypatch):
    before, source = user_data(), module.program()
    monkeypatch.setattr(module, "program", lambda: f"{source}# A remark.\n")
    assert user_data() == before
    monkeypatch.setattr(module, "program", lambda: f"{source}CODE = 1\n")
    assert user_data() != before
