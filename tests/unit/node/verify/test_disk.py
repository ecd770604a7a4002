"""The checks leave no disk behind that a cluster's destroy would leave in the cloud."""

import json
from types import SimpleNamespace
from unittest.mock import MagicMock, Mock

import pytest

from kube_ha.node.addons import ebs, local_storage, storage_class
from kube_ha.node.kubernetes.api.errors import ApiError
from kube_ha.node.verify import guard, patience, run
from kube_ha.node.verify.results import Check
from kube_ha.node.verify.target import Target
from kube_ha.operations.checks import applications
from tests.unit.node.verify.test_patience import NODE, answer, running

SKIPPED = [Check.LOGS, Check.POLICY]


class FakeCluster:
    """A client of a cluster that deletes the test volume `lifetime` seconds after its claim."""

    def __init__(self, monkeypatch, provisioner=ebs.DRIVER, lifetime=25, error=""):
        self.pauses, self.deleted_at, self.lifetime, self.error = [], None, lifetime, error
        clock = SimpleNamespace(monotonic=lambda: sum(self.pauses), sleep=self.pauses.append)
        monkeypatch.setattr(patience, "time", clock)
        default = storage_class.default("default", provisioner, {})
        default["metadata"]["creationTimestamp"] = ""
        claim = {"kind": "PersistentVolumeClaim", "metadata": {"name": "volume"}, "status": {"phase": "Bound"}}
        objects = [claim, *running("client-0"), *running("server-0"), *running("volume")]
        self.lists = {"nodes": [NODE], "storageclasses": [default], run.KINDS: objects}

    @property
    def waited(self):
        return sum(self.pauses) - self.deleted_at

    def items(self, kind, *_):
        return self.lists.get(kind, [])

    def __call__(self, verb, subject, *rest, stdin=None):
        if verb == "exec":
            return answer(dict.fromkeys(json.loads(rest[-1]), self.error))
        if verb == "delete":
            self.deleted_at = sum(self.pauses)
        if subject == "persistentvolumes":
            if self.lifetime is None:
                raise ApiError("connection refused")
            return "pvc-1f" if self.waited < self.lifetime else ""
        return json.dumps({"items": self.items(subject)})


@pytest.mark.parametrize(
    ("provisioner", "lifetime", "seconds", "left"),
    [
        (ebs.DRIVER, 25, 25, []),
        ("pd.csi.storage.gke.io", 999, 60, ["persistentvolume/pvc-1f"]),
        (local_storage.PROVISIONER, 25, 0, []),
    ],
)
def test_an_update_waits_for_a_disk_but_not_for_a_folder(monkeypatch, provisioner, lifetime, seconds, left):
    cluster = FakeCluster(monkeypatch, provisioner, lifetime)
    report = applications.run_checks(cluster, Target(skipped=SKIPPED), Mock(), waits=False)
    assert (report.passed, report.left_behind) == (True, left)
    assert cluster.waited == pytest.approx(seconds, abs=3)


def test_an_update_names_a_disk_that_remains(monkeypatch):
    cluster = MagicMock()
    cluster.kubectl().__enter__.return_value = FakeCluster(monkeypatch, lifetime=999)
    monkeypatch.setattr(applications, "target_for", lambda _: Target(skipped=SKIPPED))
    assert "kubectl describe persistentvolume/pvc-1f" in applications.require_working(cluster)


@pytest.mark.parametrize(("lifetime", "error", "seconds"), [(25, "", 25), (25, "no answer", 0), (None, "", 0)])
def test_an_agent_waits_for_a_disk_unless_a_check_or_the_api_fails(monkeypatch, lifetime, error, seconds):
    cluster = FakeCluster(monkeypatch, lifetime=lifetime, error=error)
    monkeypatch.setattr(guard, "local_kubectl", lambda *_: cluster)
    monkeypatch.setattr(guard.network_policies, "enforced", lambda _: False)
    context = Mock(**{"machine.kubernetes.dns_domain": ""})
    assert guard.run_checks(context, "a", SKIPPED, 20)
    assert cluster.waited == pytest.approx(seconds, abs=3)
