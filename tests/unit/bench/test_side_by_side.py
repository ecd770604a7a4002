"""Tests of the planning, the statistics and the reference cluster of `kube-ha bench --against`."""

import json

import pytest
import yaml

from kube_ha.cli.commands import drills, running
from kube_ha.operations.base.refused import RefusedError
from tests.bench import checkout, idle, plain_kubeadm, samples, side_by_side
from tests.bench.local_rows import LocalRows
from tests.bench.samples import FAILED, OUTAGE, SECONDS, TOTAL, Sample, Side

THIS, OTHER = Side.THIS, Side.OTHER


def series(side, row, name, *values):
    return [Sample(side=side, revision=side, row=row, at="", values={name: value}) for value in values]


def line(stored, row, name):
    return next(cells[2:] for cells in samples.table(stored) if cells[:2] == (row, name))


def test_the_verdict_uses_the_median_of_the_pairs_and_ignores_an_unpaired_sample():
    stored = [*series(THIS, "status", SECONDS, 1, 3, 2), *series(OTHER, "status", SECONDS, 10, 10, 20, 1)]
    assert line(stored, "status", SECONDS) == ("2 (1 to 3)", "10 (1 to 20)", "0.1 (0.1 to 0.3)", "3", "0.2", "met")
    slower = [*series(THIS, "status", SECONDS, 3, 3, 1), *series(OTHER, "status", SECONDS, 10, 10, 10)]
    assert line(slower, "status", SECONDS)[-1] == "missed"


def test_a_verdict_needs_three_pairs():
    two = [*series(THIS, "help", SECONDS, 1, 1), *series(OTHER, "help", SECONDS, 10, 10)]
    assert line(two, "help", SECONDS)[2:] == ("0.1", "2", "0.25", "")
    assert line(series(THIS, "help", SECONDS, 0.25), "help", SECONDS) == ("0.25", "", "", "", "0.25", "")


def test_one_failed_request_in_any_run_misses_the_goal():
    old = series(OTHER, "flag", FAILED, 9, 9, 9)
    assert line([*series(THIS, "flag", FAILED, 0, 1, 0), *old], "flag", FAILED)[-1] == "missed"
    assert line([*series(THIS, "flag", FAILED, 0, 0, 0), *old], "flag", FAILED)[-1] == "met"


def test_the_kubeadm_row_divides_this_checkouts_idle_cost_by_the_reference():
    stored = [*series(THIS, "idle", TOTAL, 60), *series(OTHER, "idle", TOTAL, 130), *series(THIS, "kubeadm", TOTAL, 40)]
    assert line(stored, "kubeadm", TOTAL) == ("60", "40", "1.5", "1", "1.2", "")


@pytest.mark.parametrize(("new", "verdict"), [(0, "met"), (0.4, "missed")])
def test_a_drill_is_compared_with_one_that_had_no_outage(new, verdict):
    stored = [*series(THIS, "drill x", OUTAGE, new), *series(OTHER, "drill x", OUTAGE, 0)] * 3
    assert line(stored, "drill x", OUTAGE)[-1] == verdict


def test_rows_are_selected_by_name():
    assert samples.select_rows([], []) == list(samples.ROWS)
    assert samples.select_rows(["kubeadm", "help"], ["x"]) == ["idle", "help", "kubeadm", "drill x"]
    assert samples.select_rows([], ["x"]) == ["drill x"]
    with pytest.raises(RefusedError, match=r"--row stats: .*status"):
        samples.select_rows(["stats"], [])


def test_every_row_is_measured_and_described_and_the_reference_comes_after_the_drills(tmp_path):
    measured = LocalRows(checkout.Checkout(tmp_path, tmp_path), 1).measurements(samples.select_rows(["all"], ["x"]))
    assert ["first-up", *measured] == [*samples.LOCAL_ROWS[:-2], "drill x", "kubeadm", "down"]
    assert [row for row in samples.ROWS if row not in drills.bench.__doc__] == []


class FakeCluster:
    """Replaces the commands of both revisions, and records their order."""

    def __init__(self, monkeypatch, output):
        self.events, self.errors, self.output = [], {}, output
        monkeypatch.setattr(side_by_side, "require_no_machines", lambda: None)
        monkeypatch.setattr(side_by_side.Sampler, "prepare_for", lambda *_: None)
        monkeypatch.setattr(side_by_side, "purge", lambda each: self.events.append(f"{each.folder.name} purge"))
        monkeypatch.setattr(LocalRows, "reset", lambda _: None)
        monkeypatch.setattr(LocalRows, "await_health", lambda _: None)
        monkeypatch.setattr(checkout.Checkout, "run", lambda each, label, *_, **__: self.run(each, label))

    def run(self, each, label):
        self.events.append(f"{each.folder.name} {label}")
        if error := self.errors.pop(self.events[-1], None):
            raise error
        return checkout.Result("", {SECONDS: 1.0})

    def take(self, pair, *rows):
        self.events.clear()
        sides = samples.order([THIS, OTHER], pair)
        samplers = [side_by_side.Sampler(side, side, self.output, 1) for side in sides]
        side_by_side.take_pair(samplers, rows, pair, self.output)
        return ", ".join(self.events)

    def stored(self):
        return [f"{sample.side} {sample.row}" for sample in samples.load(self.output)]


@pytest.fixture
def cluster(monkeypatch, tmp_path):
    return FakeCluster(monkeypatch, tmp_path)


def test_pairs_alternate_and_one_cluster_exists_at_a_time(cluster):
    assert (
        cluster.take(1, "status") == "other first-up, other status, other purge, this first-up, this status, this purge"
    )
    assert cluster.take(2, "status").startswith("this first-up")
    assert cluster.stored() == ["other status", "this status", "this status", "other status"]


def test_an_interrupted_run_cleans_up_and_resumes_with_the_missing_samples(cluster):
    cluster.errors["this status"] = KeyboardInterrupt()
    with pytest.raises(KeyboardInterrupt):
        cluster.take(1, "first-up", "help", "status")
    assert cluster.events[-1] == "this purge"
    assert cluster.take(1, "first-up", "help", "status") == "this first-up, this status, this purge"
    assert sorted(cluster.stored()) == [
        f"{side} {row}" for side in (OTHER, THIS) for row in ("first-up", "help", "status")
    ]


def test_a_failed_row_has_no_sample_and_a_failed_up_ends_the_cluster(cluster):
    cluster.errors = {"other first-up": RefusedError("failed"), "this status": RefusedError("failed")}
    cluster.take(1, "status", "down")
    assert cluster.stored() == ["this down"]
    assert cluster.events[:2] == ["other first-up", "other purge"]


def test_help_needs_no_cluster(cluster):
    assert "first-up" not in cluster.take(1, "help")


def test_a_checkout_inherits_no_way_to_the_users_state(tmp_path):
    user = ("PULUMI_BACKEND_URL", "PULUMI_HOME", "PYTHONPATH", "KUBECONFIG", "KUBE_HA_LOCAL_ROOT", "XDG_CACHE_HOME")
    env = checkout.isolated({**dict.fromkeys(user, "the user's"), "HTTPS_PROXY": "proxy"}, tmp_path)
    assert "the user's" not in env.values()
    assert env["HTTPS_PROXY"] == "proxy"


@pytest.mark.parametrize(
    ("command", "name"),
    [
        ("/usr/bin/python3 -m kube_ha.node.agent run", "agent"),
        ("python3 -u /usr/local/sbin/kube-ha-drain 10.0.0.1:6443", "kube-ha-drain"),
        ("python3 -u -m kube_ha.node.workers drain", "kube-ha-drain"),
        ("/opt/kube-ha/bin/etcd --config-file /etc/etcd.json", "etcd"),
    ],
)
def test_programs_are_named_after_their_script(command, name):
    assert idle.program_name(command.split()) == name


@pytest.mark.parametrize(
    "files",
    [{"cpuacct.usage": "2500000000\n"}, {"cgroup.type": "domain", "cpu.stat": "usage_usec 2500000\nuser_usec 1\n"}],
)
def test_a_machines_processor_time_is_read_from_both_cgroup_versions(files, tmp_path, monkeypatch):
    monkeypatch.setattr(idle.cgroups, "hierarchies", lambda: [tmp_path])
    for machine in ("kha-a.master-1", "kha-b.master-2"):
        (tmp_path / "kube-ha" / machine).mkdir(parents=True)
        for name, text in files.items():
            (tmp_path / "kube-ha" / machine / name).write_text(text)
    assert {name: idle.group_seconds(group) for name, group in idle.machine_groups("kha-a.").items()} == {
        "master-1": 2.5
    }


def test_the_reference_keeps_only_the_flags_that_stored_data_needs():
    flags = {"extraArgs": [{"name": name, "value": "x"} for name in ("audit-log-path", "encryption-provider-config")]}
    cluster = {"apiServer": flags, "scheduler": flags, "controllerManager": flags, "etcd": {"external": {}}}
    documents = (
        {"kind": "InitConfiguration", "patches": {"directory": "x"}},
        {"kind": "ClusterConfiguration", **cluster},
    )
    text = plain_kubeadm.plain_configuration("\n---\n".join(map(json.dumps, documents)), "10.0.0.1")
    init, plain = yaml.safe_load_all(text)
    assert not init["patches"]
    assert [flag["name"] for flag in plain["apiServer"]["extraArgs"]] == ["encryption-provider-config"]
    assert plain["scheduler"] == plain["controllerManager"] == {}
    assert plain["etcd"]["external"]["endpoints"] == ["https://10.0.0.1:2379"]


def test_the_reference_needs_all_of_kubeadms_pods_and_no_others():
    def pod(name, ready="True"):
        return {"metadata": {"name": name}, "status": {"conditions": [{"type": "Ready", "status": ready}]}}

    pods = [pod("kube-apiserver-m"), pod("kube-scheduler-m"), pod("kube-controller-manager-m"), pod("coredns-1")]
    assert plain_kubeadm.pod_problems([*pods, pod("etcd-m")], ["m"]) == []
    assert plain_kubeadm.pod_problems([*pods, pod("kube-proxy-1", "False"), pod("kube-ha-probe-1")], ["m"]) == [
        "pod etcd-m is not ready",
        "pod kube-proxy-1 is not ready",
        "pod kube-ha-probe-1 still exists",
    ]


@pytest.mark.parametrize(
    "options", ["--against a --nodes 5", "--row all --stack other", "--output x", "--row all --pace 2"]
)
def test_options_that_would_be_ignored_are_refused(options, monkeypatch):
    monkeypatch.setattr("os.execv", lambda *_: pytest.fail("the benchmark was started"))
    assert running.run(["bench", *options.split()], prepare=False) == 2
