"""The settings of a test stack."""

import json

import pytest

from kube_ha.cli.acceptance import command, stack_copy
from kube_ha.operations.base.refused import RefusedError
from kube_ha.platforms.registry import Cloud
from tests.support.control_planes import IN_A_CLOUD, register
from tests.support.program.stacks import as_engine_config, config_of, settings_of
from tests.unit.policy.test_broken_programs import findings
from tests.unit.policy.test_stacks import as_stack


def namespace(stack):
    return {key.removeprefix("kube-ha:"): value for key, value in as_engine_config(config_of(stack)).items()}


@pytest.mark.parametrize("stack", [name for name in IN_A_CLOUD if settings_of(name).cloud is not Cloud.HOSTS])
def test_the_changed_copy_of_each_stack_breaks_only_the_policy_that_the_test_configures(stack):
    copied, left_out = stack_copy.copy_settings(namespace(stack))
    changes = command.checks_for(stack, settings_of(stack)).changes_for(command.to_settings(copied))
    settings = command.to_settings({**copied, **changes})
    broken = findings(as_stack(register(stack_copy.new_name(), settings)), settings.scenario)
    assert not left_out
    assert set(broken) == ({"snapshots-are-kept"} if stack in ("small-aws", "prod-aws") else set())


def test_settings_that_reach_into_the_original_s_resources_are_left_out():
    groups = {
        "network": {"existing": {"vpc": "vpc-1"}, "serviceCidr": "10.100.0.0/16"},
        "dns": {"failover": {"name": "shop.example.com"}},
        "administrators": ["user:ann@example.com"],
    }
    copied, left_out = stack_copy.copy_settings(
        {**namespace("prod-eks"), **{name: json.dumps(value) for name, value in groups.items()}}
    )
    assert left_out == ["network.existing", "dns", "administrators"]
    assert copied == {**namespace("prod-eks"), "network": {"serviceCidr": "10.100.0.0/16"}}


def test_the_change_keeps_the_user_s_workers_and_etcd_settings_and_always_changes_the_timing():
    settings = settings_of(
        "small-aws",
        workers=[{"name": "shop", "diskGb": 80}],
        etcd={"quotaGb": 4, "heartbeatMs": 100, "electionMs": 1000},
    )
    changes = command.checks_for("small-aws", settings).changes_for(settings)
    assert changes["etcd"] == {"quotaGb": 4, "heartbeatMs": 100, "electionMs": 1100}
    assert [group["name"] for group in changes["workers"]] == ["shop", "acceptance"]
    assert changes["workers"][0] == {"name": "shop", "diskGb": 80}


@pytest.mark.parametrize(
    ("stack", "changes", "message"),
    [
        ("local", {}, "needs a cloud account"),
        ("hosts", {}, "needs a cloud account"),
        ("dev-aws", {"addOns": {"storage": False}}, "the test application cannot run"),
    ],
)
def test_a_stack_that_cannot_be_tested_is_refused(stack, changes, message):
    with pytest.raises(RefusedError, match=message):
        command.checks_for(stack, settings_of(stack, **changes))


@pytest.mark.parametrize("name", ["prod-aws", "acceptance-000000", "../acceptance-123abc"])
def test_clean_up_deletes_only_the_stacks_of_tests(tmp_path, name):
    for existing in ("prod-aws", "acceptance-123abc"):
        (tmp_path / ".state" / existing).mkdir(parents=True)
        (tmp_path / ".state" / existing / "source").write_text("dev-aws")
    with pytest.raises(RefusedError, match=r"nothing was deleted.*Test stacks: acceptance-123abc$"):
        command.clean_up(name, tmp_path)
