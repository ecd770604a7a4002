"""Stack rules on the outputs of an Azure preview, in which every property that the program omits is unknown."""

import pytest

from kube_ha.policy.clusters import AKS
from kube_ha.policy.properties import UNKNOWN, Properties, UndecidedError
from kube_ha.policy.resources import Resource, Stack
from kube_ha.policy.rules.observation import DIAGNOSTICS, clusters_log_the_control_plane
from kube_ha.policy.rules.spread import AKS_POOL, clusters_span_zones

CLUSTER = Resource(type=AKS, name="cluster", urn="cluster", properties=Properties({"name": UNKNOWN}))


def findings(rule, kind, reference, *outputs):
    dependencies = {reference: [CLUSTER.urn]} if reference else {}
    others = [
        Resource(type=kind, name="other", urn=f"other{index}", properties=Properties(values), dependencies=dependencies)
        for index, values in enumerate(outputs)
    ]
    return list(rule.check(CLUSTER, Stack([CLUSTER, *others]), {"zones": 3}))


def log_findings(*settings):
    outputs = [{"logs": logs} for logs in settings]
    return findings(clusters_log_the_control_plane, DIAGNOSTICS[0], "resourceUri", *outputs)


def log(**values):
    return {"category": UNKNOWN, "categoryGroup": UNKNOWN, "enabled": True, **values}


@pytest.mark.parametrize(
    "settings",
    [
        [[log(category="kube-apiserver"), log(category="kube-audit-admin")]],
        [[log(categoryGroup="audit")]],
        [UNKNOWN, [log(category="kube-audit")]],
    ],
)
def test_a_stored_audit_log_passes(settings):
    assert log_findings(*settings) == []


@pytest.mark.parametrize("entry", [log(category="kube-apiserver"), log(category="kube-audit", enabled=False)])
def test_a_missing_audit_log_is_refused(entry):
    (finding,) = log_findings([entry])
    assert "audit log is not stored" in finding


@pytest.mark.parametrize("logs", [UNKNOWN, [log()], [log(category="kube-audit", enabled=UNKNOWN)]])
def test_an_unknown_audit_log_does_not_pass(logs):
    with pytest.raises(UndecidedError):
        log_findings(logs)


def pool_findings(reference, mode, zones):
    outputs = {"name": UNKNOWN, "mode": mode, "availabilityZones": zones}
    return findings(clusters_span_zones, AKS_POOL, reference, outputs)


def test_a_user_pool_needs_no_zones():
    assert pool_findings("resourceName", "User", UNKNOWN) == []


@pytest.mark.parametrize("reference", ["resourceName", None], ids=["output", "plain text"])
def test_a_system_pool_in_one_zone_is_refused_however_it_names_its_cluster(reference):
    (finding,) = pool_findings(reference, "System", ["1"])
    assert "has 1 zone(s)" in finding


@pytest.mark.parametrize(("mode", "zones"), [("System", UNKNOWN), (UNKNOWN, ["1"])])
def test_an_unknown_system_pool_does_not_pass(mode, zones):
    with pytest.raises(UndecidedError):
        pool_findings("resourceName", mode, zones)
