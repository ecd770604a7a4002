"""Local stacks and the user's own servers stop an update at the first worker that breaks an application check."""

import json
from types import SimpleNamespace

import pytest

from kube_ha.hosts import workers
from kube_ha.hosts.ssh import HostError
from kube_ha.hosts.waiting import Reporter
from kube_ha.local.cloud import worker_update
from kube_ha.node.kubernetes.kubelet import GROUP_LABEL
from kube_ha.node.verify.results import Check, Outcome, Result, failed
from kube_ha.node.verify.worker_checks import WorkerChecks
from tests.support.provider.views import machine

GROUPS = {"worker-1": "a", "worker-2": "a", "worker-3": "b"}


class Cluster:
    """Three workers. The volume check always fails, and the release `bad` also breaks DNS."""

    def __init__(self, monkeypatch):
        self.releases, self.stored, self.tested, self.wanted, self.skipped = (
            dict.fromkeys(GROUPS, "old"),
            "",
            [],
            "",
            (),
        )
        monkeypatch.setattr(WorkerChecks, "_run", self.run)
        monkeypatch.setattr(worker_update, "kubectl", lambda _, *words, stdin=None: self.kubectl(*words, stdin=stdin))
        monkeypatch.setattr(worker_update, "RETRY_SECONDS", 0)
        monkeypatch.setattr(workers.WorkerRollout, "_kubectl", self.kubectl)
        self.supervisor = worker_update.WorkerUpdate(self.replace, lambda: self.skipped)

    def kubectl(self, verb, *_, stdin=None):
        self.stored = self.stored if verb == "get" else stdin or ""
        return self.stored

    def run(self, node, skipped, _):
        self.tested.append(node)
        broken = {Check.VOLUME, *([Check.DNS] if self.releases[node] == "bad" else [])}
        checks = (check for check in (Check.PODS, Check.DNS, Check.VOLUME) if check not in skipped)
        return [
            failed(check, node, "no") if check in broken else Result(check, node, Outcome.PASSED) for check in checks
        ]

    def replace(self, name):
        self.releases[name] = self.wanted

    def update_locally(self, release):
        self.wanted = release
        for _ in range(10):
            views = (
                machine(name, own, group=GROUPS[name], desired_template=release) for name, own in self.releases.items()
            )
            self.supervisor.advance([machine("master-1"), *views])
            self.supervisor.thread.join()
        return "".join(report.message for report in self.supervisor.checks.values())

    def update_hosts(self, release):
        self.wanted, hosts = release, [SimpleNamespace(name=name) for name in GROUPS]
        rollout = workers.WorkerRollout(
            SimpleNamespace(workers=hosts), Reporter(print, print), pod_network=True, skipped_checks=self.skipped
        )
        nodes = {name: {"metadata": {"labels": {GROUP_LABEL: group}}} for name, group in GROUPS.items()}
        rollout._nodes = SimpleNamespace(all=lambda: nodes, drain=lambda *_: None)
        rollout._switch, rollout._await = lambda listed: self.replace(listed[0].name), lambda _: None
        try:
            rollout._update([host for host in hosts if self.releases[host.name] != release])
        except HostError as error:
            return str(error)
        return ""


pytestmark = pytest.mark.parametrize("update", [Cluster.update_locally, Cluster.update_hosts])


def test_first_worker_of_each_group_is_tested_before_and_after(update, monkeypatch):
    cluster = Cluster(monkeypatch)
    assert update(cluster, "new") == ""
    assert cluster.tested == ["worker-1", "worker-1", "worker-3", "worker-3"]
    assert (set(cluster.releases.values()), cluster.stored) == ({"new"}, "")


@pytest.mark.parametrize(("release", "skipped"), [("old", ()), ("corrected", ()), ("bad", ("dns",))])
def test_bad_release_stays_on_one_worker_until_it_is_repaired(update, release, skipped, monkeypatch):
    cluster = Cluster(monkeypatch)
    for _ in range(2):
        assert "the update stopped at this machine" in update(cluster, "bad")
        assert list(cluster.releases.values()) == ["bad", "old", "old"]
    assert json.loads(cluster.stored)["data"] == {"worker-1": "dns pods"}
    cluster.skipped = skipped
    assert update(cluster, release) == ""
    assert set(cluster.releases.values()) == {release}
