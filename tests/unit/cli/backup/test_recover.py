"""`kube-ha recover` refuses a stack that does not fit the backups, and never overwrites a recovered cluster."""

from unittest.mock import Mock

import pytest

from kube_ha.cli.backup import bare_bucket, recover
from kube_ha.operations.base.refused import RefusedError
from kube_ha.settings.stack import load

SETTINGS = load({"kube-ha:cloud": "local", "kube-ha:scenario": "development", "kube-ha:kubernetesVersion": "1.36.4"})


def test_each_setting_that_must_change_is_named():
    old = {"service_cidr": "10.96.0.0/24", "pod_cidr": str(SETTINGS.network.pod_cidr), "version": "v1.37.99"}
    assert list(recover.mismatches(old, SETTINGS)) == [
        "set kube-ha:network.serviceCidr to 10.96.0.0/24",
        "set kube-ha:kubernetesVersion to 1.37.99",
    ]
    assert not list(recover.mismatches({}, SETTINGS))


@pytest.mark.parametrize(
    ("adopted", "last_restore", "is_allowed"),
    [('{"a": 1}', None, True), ('{"a": 1}', "order", False), ('{"a": 2}', None, False), (None, None, False)],
)
def test_only_an_unfinished_recovery_is_resumed(monkeypatch, adopted, last_restore, is_allowed):
    monkeypatch.setattr(recover.configuration, "read_namespace", lambda *_: {"keys": adopted} if adopted else {})
    monkeypatch.setattr(recover, "open_storage", Mock())
    monkeypatch.setattr(recover.restore, "read_last_order", lambda _: (last_restore, None))
    engine = Mock(outputs=lambda: {"kubeconfig": ""})
    if is_allowed:
        assert recover.require_unfinished_recovery(engine, '{"a":1}') is None
    else:
        with pytest.raises(RefusedError, match="already deployed"):
            recover.require_unfinished_recovery(engine, '{"a":1}')


@pytest.mark.parametrize("address", ["gs://name", "s3://", " "])
def test_unknown_kind_of_bucket_is_refused(address):
    with pytest.raises(RefusedError, match="expected s3://NAME"):
        bare_bucket.open_bucket(address)
