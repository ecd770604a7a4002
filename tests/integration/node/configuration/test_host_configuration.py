"""The program that applies kubelet and containerd settings on a worker."""

import json
import subprocess
import sys
from unittest.mock import Mock

import pytest

from kube_ha.node import platforms
from kube_ha.node.base.platform_spec import Platform
from kube_ha.node.kubernetes import host_configuration as host
from kube_ha.node.kubernetes.host_configuration import ERROR, KUBELET_SETTINGS, LABEL, REGISTRIES, REQUEST
from kube_ha.node.program.installed import Installed
from kube_ha.node.workers.worker_configuration import MIXED, WorkerConfiguration
from tests.support.rendering.worker import make_worker

MIRROR = f"{REGISTRIES}/docker.io/hosts.toml"


OLD, NEW = "a" * 64, "b" * 64


def publish(root, key, digest, pods, **more):
    groups = {"batch": {KUBELET_SETTINGS: json.dumps({"maxPods": pods})}}
    host.write(
        root / "bucket" / key, json.dumps({"digest": digest, "files": {MIRROR: digest}, "groups": groups, **more})
    )


def max_pods(root):
    return json.loads((root / KUBELET_SETTINGS.lstrip("/")).read_text())["maxPods"]


@pytest.fixture
def restart(tmp_path):
    return Mock(side_effect=lambda program: "invalid maxPods" if max_pods(tmp_path) < 0 else None)


@pytest.fixture(autouse=True)
def cloud(monkeypatch):
    monkeypatch.setitem(platforms.PLATFORMS, "folder", Platform(fetch='cp "$BUCKET/$KEY" "$FILE"', has_ecr=True))


def start(root, restart, program=None):
    described = make_worker(cloud="folder", group="batch", bucket=str(root / "bucket"))
    return WorkerConfiguration(described, program or Installed(root, OLD), root, restart)


@pytest.fixture
def worker(tmp_path, restart):
    publish(tmp_path, host.WORKING, "one", 10)
    publish(tmp_path, host.DESIRED, "two", -1)
    (worker := start(tmp_path, restart)).boot()
    worker.resume()
    return worker


def asked(request, **annotations):
    return {"labels": {LABEL: "one"}, "annotations": {REQUEST: request, **annotations}}


def test_a_worker_boots_with_the_working_configuration_and_labels_its_node(worker, tmp_path):
    assert max_pods(tmp_path) == 10
    assert worker.respond({})["labels"] == {LABEL: "one"}
    assert worker.respond({"labels": {LABEL: "one"}}) is None


def test_a_request_restarts_only_the_kubelet(worker, tmp_path, restart):
    publish(tmp_path, host.DESIRED, "two", 20)
    assert worker.respond(asked("two/2")) == {"labels": {LABEL: "two"}, "annotations": {REQUEST: None, ERROR: None}}
    assert (max_pods(tmp_path), [call.args for call in restart.call_args_list]) == (20, [("kubelet",)])


def test_a_broken_value_is_rolled_back_and_not_tried_again(worker, tmp_path, restart):
    patch = worker.respond(asked("two/2"))
    assert patch == {"annotations": {ERROR: "two/2 kubelet: invalid maxPods"}}
    assert worker.respond(asked("two/2", **patch["annotations"])) is None
    assert (max_pods(tmp_path), restart.call_count) == (10, 2)


@pytest.mark.parametrize("recover", [WorkerConfiguration.boot, WorkerConfiguration.resume])
def test_an_interrupted_change_is_undone(worker, tmp_path, recover):
    with pytest.raises(KeyboardInterrupt):
        start(tmp_path, Mock(side_effect=KeyboardInterrupt)).respond(asked("two/2"))
    assert max_pods(tmp_path) == -1
    recover(worker)
    assert max_pods(tmp_path) == 10


def program(root, running):
    found = Installed(root, running)
    found.start_trial = Mock(side_effect=SystemExit)
    return found


def test_the_program_changes_before_the_files(worker, tmp_path, restart):
    publish(tmp_path, host.DESIRED, "two", 20, program=NEW)
    with pytest.raises(SystemExit):
        start(tmp_path, restart, old := program(tmp_path, OLD)).respond(asked("two/2"))
    assert (old.start_trial.call_args.args, max_pods(tmp_path)) == ((NEW, "two/2"), 10)
    assert start(tmp_path, restart, program(tmp_path, NEW)).respond(asked("two/2"))["labels"] == {LABEL: "two"}
    assert max_pods(tmp_path) == 20


def test_a_new_program_that_rejects_the_files_keeps_the_error_and_returns(worker, tmp_path, restart):
    publish(tmp_path, host.DESIRED, "two", -1, program=NEW)
    updated = start(tmp_path, restart, new := program(tmp_path, NEW))
    rejected = asked("two/2", **updated.respond(asked("two/2"))["annotations"])
    assert updated.respond(rejected) == {"labels": {LABEL: MIXED}}
    with pytest.raises(SystemExit):
        updated.respond(asked("one/1"))
    assert new.start_trial.call_args.args == (OLD, "one/1")


def test_files_of_removed_settings_are_deleted(worker, tmp_path):
    start(tmp_path, lambda program: None).respond(asked("default/3"))
    assert not (tmp_path / KUBELET_SETTINGS.lstrip("/")).exists()
    assert list((tmp_path / REGISTRIES.lstrip("/")).iterdir()) == []


@pytest.mark.parametrize(
    ("memory_mib", "cpus", "expected"),
    [(512, 1, ("255Mi", "60m")), (8192, 2, ("1843Mi", "70m")), (65_536, 16, ("5612Mi", "110m"))],
)
def test_reservation_follows_the_shares_of_gke(memory_mib, cpus, expected):
    assert tuple(host.reserved(memory_mib, cpus).values()) == expected


def test_ecr_provider_asks_the_images_region_for_a_login(worker, tmp_path):
    host.write(tmp_path / "bin/aws", '#!/bin/sh\necho "$@"\n', 0o755)
    (tmp_path / "bin/python3").symlink_to(sys.executable)
    registry = "123456789012.dkr.ecr.eu-west-1.amazonaws.com"
    output = subprocess.check_output(
        [tmp_path / "opt/kube-ha/credential-providers/ecr"],
        input=json.dumps({"image": f"{registry}/shop:1"}).encode(),
        env={"PATH": str(tmp_path / "bin")},
    )
    login = {"username": "AWS", "password": "ecr get-login-password --region eu-west-1"}
    assert json.loads(output)["auth"] == {registry: login}


@pytest.mark.parametrize(
    ("log", "line"),
    [
        ('E0101 10:00:00.1  1 run.go:72] "command failed" err="bad"\nI0101 x.go:1] bye', '"command failed" err="bad"'),
        ("Usage:\nError: unknown flag: --x\n  --help", "Error: unknown flag: --x"),
        (
            'E0101 c.go:2] "Error building controllers"\nE0101 c.go:4] "leaderelection lost"',
            '"Error building controllers"',
        ),
        ('{"level":"warn","msg":"failed to verify flags","error":"bad TLS"}', "failed to verify flags: bad TLS"),
        ("started\nkilled", "killed"),
        ("", ""),
    ],
)
def test_error_line_is_the_cause(log, line):
    assert host.error_line(log) == line
