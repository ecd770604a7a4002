"""The setting `podSecurity`: what it configures, and when a change needs a rollout or a warning."""

import json
from unittest.mock import Mock

import pytest

from kube_ha.cli.stack import plan, up
from kube_ha.control_plane.configuration.build import build
from kube_ha.node.kubernetes.pod_security import first_configuration
from kube_ha.operations.base.refused import RefusedError
from kube_ha.settings import pod_security
from kube_ha.settings.stack import SettingsError
from tests.support.program.configuration import configured
from tests.support.program.stacks import NAMES, settings_of

BASELINE, RESTRICTED = {"level": "baseline"}, {"level": "restricted"}
EXEMPT = {**BASELINE, "exemptNamespaces": ["monitoring"]}
OWN = {"plugins": [{"name": "PodSecurity", "configuration": {
    "apiVersion": "pod-security.admission.config.k8s.io/v1", "kind": "PodSecurityConfiguration",
}}]}  # fmt: skip


def setting(value):
    return settings_of("local", podSecurity=value).pod_security


def saved_with(value):
    return {"zones": ["a"], **pod_security.to_save(setting(value), {})}


def test_every_self_managed_example_stack_chooses_baseline():
    stacks = (settings_of(name) for name in NAMES)
    assert {stack.pod_security.level for stack in stacks if stack.control_plane == "self-managed"} == {"baseline"}


@pytest.mark.parametrize("value", ["baseline", {**EXEMPT, "exemptUsers": ["ada"], "exemptRuntimeClasses": ["kata"]}])
def test_a_new_cluster_boots_with_the_configuration_that_an_update_would_apply(value):
    booted = first_configuration(pod_security.first(setting(value), {}), protect=True)
    assert booted.components
    assert build(settings_of("local", podSecurity=value)).control_plane == booted


def test_the_first_level_never_changes_so_that_no_machine_is_replaced():
    assert pod_security.first(setting(RESTRICTED), saved_with(BASELINE)).level == "baseline"
    assert pod_security.first(setting(BASELINE), saved_with({})) is None
    assert pod_security.first(setting({**BASELINE, "exemptNamespaces": [f"team-{n}" for n in range(99)]}), {}) is None


def test_the_users_other_admission_plugins_are_kept():
    admission = {"plugins": [{"name": "ResourceQuota"}]}
    built = configured(podSecurity=EXEMPT, apiServer={"admissionConfig": admission})
    (text,) = built.control_plane.component("kube-apiserver").files.values()
    quota, security = json.loads(text)["plugins"]
    assert quota == {"name": "ResourceQuota"}
    assert security["configuration"]["exemptions"]["namespaces"] == ["kube-system", "monitoring"]


def test_policies_learn_the_level_or_that_the_user_configures_the_plugin():
    assert configured().pod_security == configured(podSecurity="privileged").pod_security == ""
    assert configured(podSecurity=RESTRICTED).pod_security == "restricted"
    assert configured(apiServer={"admissionConfig": OWN}).pod_security == "custom"


@pytest.mark.parametrize(
    ("changes", "error"),
    [
        ({"podSecurity": "strict"}, "baseline"),
        ({"podSecurity": {"exemptNamespaces": ["a"]}}, "without a level"),
        ({"podSecurity": {**BASELINE, "exemptNamespaces": ["team-*"]}}, "wildcards"),
        ({"podSecurity": BASELINE, "apiServer": {"admissionConfig": OWN}}, "Remove one of the two"),
        (
            {"podSecurity": BASELINE, "apiServer": {"extraArgs": {"disable-admission-plugins": "PodSecurity"}}},
            "disables the plugin",
        ),
    ],
)
def test_a_setting_that_would_have_no_effect_is_refused(changes, error):
    with pytest.raises(SettingsError, match=error):
        configured(**changes)


@pytest.mark.parametrize(
    ("old", "new", "is_stricter"),
    [
        ({}, BASELINE, True), (BASELINE, RESTRICTED, True), (EXEMPT, BASELINE, True),
        (BASELINE, BASELINE, False), (BASELINE, EXEMPT, False), (RESTRICTED, BASELINE, False), (BASELINE, {}, False),
    ],
)  # fmt: skip
def test_only_a_stricter_setting_lists_workloads(old, new, is_stricter):
    assert pod_security.is_stricter(setting(new), saved_with(old)) == is_stricter
    assert not pod_security.is_stricter(setting(new), {})


def test_up_repeats_only_this_warning_of_its_preview():
    messages = [f"<{{%reset%}}>{plan.NEEDS_CONFIRMATION} baseline would refuse\n<{{%reset%}}>\n", "another warning"]
    events = [json.dumps({"diagnosticEvent": {"severity": "warning", "message": text}}) for text in messages]
    assert plan.read_warnings([*events, "{}"]) == [f"{plan.NEEDS_CONFIRMATION} baseline would refuse"]


def test_up_asks_before_a_level_refuses_workloads_of_a_real_cluster(monkeypatch, capsys):
    monkeypatch.setattr(up.stack_state, "is_local", lambda _: False)
    planned = plan.Plan(warnings=["CronJob shop/nightly"])
    with pytest.raises(RefusedError, match="--yes"):
        up.review_plan(Mock(), planned, yes=False)
    assert "CronJob shop/nightly" in "".join(capsys.readouterr())
    up.review_plan(Mock(), planned, yes=True)
