"""`make worker`: on AWS a cloud-init without a secret, and how the machine gets at one; elsewhere with a token."""

import json
import re
import shlex
from typing import Any

import botocore.session
import pytest
import yaml
from botocore import xform_name

from kube_ha.cli import worker
from kube_ha.cli.aws import workers
from kube_ha.cli.engine import EngineError
from kube_ha.cli.kubectl import Kubectl
from kube_ha.cli.refused import RefusedError
from tests.support.cli.engines import resource
from tests.support.cli.joining import ANSWERS, KUBECONFIG, TOKEN


class Engine:
    """One whose stack is up."""

    stack = cluster = "prod-aws"

    def __init__(self, network_plugin: str = "reference", *, with_workers: bool = True) -> None:
        self.declaration = {"cloud": "aws", "region": "eu-west-1", "networkPlugin": network_plugin}
        self.with_workers = with_workers

    def outputs(self) -> dict[str, str]:
        return {"kubeconfig": json.dumps(KUBECONFIG)}

    def resources(self) -> list[dict[str, Any]]:
        made = [
            resource("aws:secretsmanager/secret:Secret", "prod-aws-worker-token", name="kube-ha/0123/worker-token"),
            resource("aws:iam/instanceProfile:InstanceProfile", "prod-aws-worker", name="prod-aws-worker-1a2b3c4"),
        ]
        files = [
            resource("aws:s3/bucketObjectv2:BucketObjectv2", f"prod-aws-{key}", key=key)
            for key in ("artifacts/0a/kubelet", "artifacts/0b/cni-bridge", "artifacts/0c/etcd", "agent/0d.tar.gz")
        ]
        others = [
            *files,
            resource("aws:s3/bucket:Bucket", "prod-aws", bucket="prod-aws-5e6f"),
            resource(workers.TEMPLATE, "prod-aws-masters", imageId="ami-1", instanceType="m7a.large"),
            resource(workers.RESERVATION, "prod-aws-members-eu-west-1b", subnetId="subnet-b"),
            resource(workers.RESERVATION, "prod-aws-members-eu-west-1a", subnetId="subnet-a"),
            resource(workers.GROUP, "prod-aws-masters"),
            resource(workers.GROUP, "prod-aws-workers"),
            resource("kube-ha:aws:ControlPlane", "prod-aws"),
            resource(
                "aws:secretsmanager/secret:Secret", "prod-aws-bootstrap-token", name="kube-ha/0123/bootstrap-token"
            ),
            resource("aws:iam/instanceProfile:InstanceProfile", "prod-aws-master", name="prod-aws-master-1a2b3c4"),
        ]
        return [{**one, "inputs": self.declaration} for one in (*others, *(made if self.with_workers else ()))]


@pytest.fixture(autouse=True)
def api(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("kube_ha.cli.api_access.is_local", lambda _: True)  # its API answers this machine
    monkeypatch.setattr(Kubectl, "get", lambda kubectl, kind, *more: ANSWERS[kind])
    monkeypatch.setattr(worker, "run", lambda name, *arguments: pytest.fail(f"{name} was asked for a token"))


def printed(engine: Any) -> str:
    return worker.user_data(engine, "eu-west-1a")


class Local(Engine):
    """One of a stack on this machine."""

    def resources(self) -> list[dict[str, Any]]:
        declared = {"cloud": "local", "networkPlugin": "reference"}
        return [{**resource("kube-ha:local:ControlPlane", "local"), "inputs": declared}]


def test_the_machine_is_told_where_the_token_is_and_the_user_which_profile_may_read_it() -> None:
    text = printed(Engine())
    assert text.splitlines()[:2] == ["#cloud-config", "# instance profile: prod-aws-worker-1a2b3c4"]
    files = {file["path"]: file["content"] for file in yaml.safe_load(text)["write_files"]}
    assert "SECRET=kube-ha/0123/worker-token\n" in files["/usr/local/sbin/kube-ha-complete-join"]


def test_the_command_above_starts_it_as_ec2_takes_it() -> None:
    words = shlex.split(printed(Engine()).splitlines()[2].removeprefix("# "))
    assert words[:3] == ["aws", "ec2", "run-instances"]
    given = dict(zip(words[3::2], words[4::2], strict=True))
    assert given["--subnet-id"] == "subnet-a"
    assert given["--security-group-ids"] == "prod-aws-workers-id"
    assert given["--iam-instance-profile"] == "Name=prod-aws-worker-1a2b3c4"
    model = botocore.session.get_session().get_service_model("ec2").operation_model("RunInstances").input_shape
    accepted = {xform_name(name, "-") for name in model.members} | {"region"}
    assert {name.removeprefix("--") for name in given} <= accepted


def test_it_fetches_the_masters_binaries_and_not_what_is_theirs_alone() -> None:
    files = {file["path"]: file["content"] for file in yaml.safe_load(printed(Engine()))["write_files"]}
    script = files["/usr/local/sbin/kube-ha-obtain"]
    assert "BUCKET=prod-aws-5e6f\n" in script
    wanted = re.findall(r"^  obtain (.*?)(?: &&)?$", script, re.MULTILINE)
    assert wanted == [
        "artifacts/0b/cni-bridge /opt/cni/bin/bridge",
        "artifacts/0a/kubelet /opt/kube-ha/bin/kubelet",
    ]


def test_no_worker_is_made_of_two_versions(monkeypatch: pytest.MonkeyPatch) -> None:
    """While an upgrade is under way the bucket has both."""
    engine = Engine()
    newer = resource("aws:s3/bucketObjectv2:BucketObjectv2", "prod-aws-newer", key="artifacts/1a/kubelet")
    found = [*engine.resources(), newer]
    monkeypatch.setattr(engine, "resources", lambda: found)
    with pytest.raises(RefusedError, match="has not reached the workers"):
        printed(engine)


def test_a_network_plugin_of_the_users_is_left_room_on_workers_too() -> None:
    assert "conf_template" in printed(Engine())
    assert "conf_template" not in printed(Engine("none"))


def test_a_stack_that_an_older_program_made_says_what_to_do() -> None:
    with pytest.raises(RefusedError, match="bring it up with this version of the program first"):
        printed(Engine(with_workers=False))


def test_on_this_machine_the_token_is_in_it_and_nothing_is_fetched(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(worker, "run", lambda name, verb, *arguments: f"{TOKEN}\n" if verb == "token" else "")
    text = printed(Local())
    files = {file["path"]: file["content"] for file in yaml.safe_load(text)["write_files"]}
    assert json.loads(files["/etc/kubernetes/join.json"])["discovery"]["bootstrapToken"]["token"] == TOKEN
    assert not {"/usr/local/sbin/kube-ha-obtain", "/usr/local/sbin/kube-ha-complete-join"} & files.keys()


def test_workers_of_a_managed_control_plane_are_its_nodes() -> None:
    managed = Engine()
    managed.declaration["controlPlane"] = "managed"
    with pytest.raises(RefusedError, match="stack prod-aws is managed: its workers are its nodes"):
        printed(managed)


def test_a_stack_that_is_not_up_has_no_workers() -> None:
    nothing = Engine()
    nothing.resources = list  # type: ignore[method-assign]
    with pytest.raises(EngineError, match="stack prod-aws is not up: make up STACK=prod-aws"):
        printed(nothing)
