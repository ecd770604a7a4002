"""Tests of the steps that `kube-ha down` adds to `pulumi destroy`."""

import json
import sys
from contextlib import nullcontext
from pathlib import Path
from typing import Any

import pytest

from kube_ha.cli.base.engine import EngineError
from kube_ha.cli.clouds.aws import leftovers as aws_leftovers
from kube_ha.cli.clouds.aws import session as aws_session
from kube_ha.cli.commands import clusters, running
from kube_ha.cli.stack import down
from kube_ha.compat import old_forms
from kube_ha.operations.base import stack_state
from kube_ha.operations.base.refused import RefusedError
from tests.support.cli.engines import LOCAL_RESOURCES, DeployedEngine, resource


def test_resources_with_data_or_protection_are_listed() -> None:
    assert stack_state.describe_data(LOCAL_RESOURCES) == [
        "PrivateKey etcd-peer-ca (protected)",
        "Volume master-1 (protected)",
        "Bucket snapshots",
    ]


def test_retained_resources_are_listed_apart_from_deleted_data(capsys: pytest.CaptureFixture[str]) -> None:
    kept = {**resource("aws:s3/bucket:Bucket", "prod-aws", protect=True), "retainOnDelete": True}
    down.print_deletion_plan("prod-aws", [kept, resource("aws:ebs/volume:Volume", "member-1", protect=True)])
    output = capsys.readouterr().err
    assert (
        "this data:\n  Volume member-1 (protected)\nthese resources are kept:\n  Bucket prod-aws (protected)\n"
        in output
    )


def test_retained_resources_are_listed_even_if_destroy_fails(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(down, "confirm", lambda *_: None)
    monkeypatch.setattr(down, "disable_cloud_protections", lambda *_: ["key k-1: `aws kms schedule-key-deletion …`"])
    monkeypatch.setattr(down, "kubeconfig_path", lambda stack: tmp_path / stack)
    (tmp_path / "prod-aws").touch()

    class Failing(DeployedEngine):
        def run(self, *arguments: str) -> None:
            raise EngineError("pulumi destroy --stack prod-aws ended with 255")

    with pytest.raises(EngineError):
        down.down(Failing(resource("aws:ec2/vpc:Vpc", "network")))
    assert "still exist. To delete them, use the commands shown:\n  key k-1" in capsys.readouterr().err
    assert (tmp_path / "prod-aws").exists(), "the cluster may still be there"


def test_stack_created_by_another_checkout_is_not_destroyed(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("KUBE_HA_LOCAL_ROOT", str(tmp_path))
    urn = "urn:pulumi:local::kube-ha::local:index:Volume::v"
    spec = {"name": "v", "network": "local", "zone": "zone-a", "sizeMb": 8}
    (tmp_path / "theirs/.state").mkdir(parents=True)
    volume = {"id": "v", "kind": "Volume", "owner": {"stack": "local", "urn": urn}, "spec": spec}
    backend = f"file://{tmp_path}/theirs/.state"
    (tmp_path / "state.json").write_text(json.dumps({"resources": {"v": {**volume, "backend": backend}}}))
    engine = DeployedEngine()
    engine.stack = "local"
    with pytest.raises(RefusedError, match=f"stack local on this host belongs to {tmp_path}/theirs"):
        down.down(engine)
    assert engine.commands == []


def test_stack_with_a_cloud_resource_is_not_local() -> None:
    assert stack_state.is_local(LOCAL_RESOURCES)
    assert not stack_state.is_local([*LOCAL_RESOURCES, resource("aws:ec2/vpc:Vpc", "network")])


@pytest.mark.parametrize(
    ("terminal", "answer", "refused"),
    [
        (True, "prod-aws", ""),
        (True, "prod-azure", "nothing was changed, because the name that you typed did not match prod-aws"),
        (False, "", "nothing was changed: confirmation requires a terminal.* --stack prod-aws --confirm prod-aws`"),
    ],
)
def test_cloud_stack_is_destroyed_only_after_its_name_is_typed(
    terminal: bool, answer: str, refused: str, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    monkeypatch.setattr(sys.stdin, "isatty", lambda: terminal, raising=False)
    monkeypatch.setattr("builtins.input", lambda _: answer)
    monkeypatch.setattr(down, "kubeconfig_path", lambda stack: tmp_path / stack)
    engine = DeployedEngine(resource("aws:ec2/vpc:Vpc", "network"))
    with pytest.raises(RefusedError, match=refused) if refused else nullcontext():
        down.down(engine)
    assert engine.commands == ([] if refused else ["state unprotect", "destroy"])


def test_confirmed_name_destroys_a_cloud_stack_without_a_terminal(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    monkeypatch.setattr(sys.stdin, "isatty", lambda: False, raising=False)
    monkeypatch.setattr(down, "kubeconfig_path", lambda stack: tmp_path / stack)
    monkeypatch.setattr(down, "disable_cloud_protections", lambda engine, _: engine.commands.append("unlock") or [])
    engine = DeployedEngine(resource("aws:ec2/vpc:Vpc", "network"))
    monkeypatch.setattr(clusters, "open_stack", lambda _: engine)
    variables = {"STACK": "prod-aws", "CONFIRM": "prod-aws"}
    assert running.run(old_forms.from_make("down", variables), prepare=False) == 1, "an exported variable is ignored"
    assert engine.commands == []
    assert running.run(old_forms.from_make("down", {**variables, "KUBE_HA_TYPED": "CONFIRM"}), prepare=False) == 0
    assert engine.commands == ["unlock", "state unprotect", "destroy"]


@pytest.mark.parametrize("resources", [LOCAL_RESOURCES, [resource("aws:ec2/vpc:Vpc", "network")], []])
@pytest.mark.parametrize(
    ("name", "message"), [("prod", "--confirm prod does not match the stack prod-aws"), ("", "--confirm is empty")]
)
def test_another_name_changes_nothing(
    resources: list[dict[str, Any]],
    name: str,
    message: str,
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
) -> None:
    engine = DeployedEngine(*resources)
    monkeypatch.setattr(clusters, "open_stack", lambda _: engine)
    monkeypatch.setattr(down.interrupted, "release_lock", lambda _: pytest.fail("the lock was released"))
    assert running.run(["down", "--stack", "prod-aws", "--confirm", name], prepare=False) != 0
    assert f"nothing was changed, because {message}" in capsys.readouterr().err
    assert engine.commands == []


def test_pod_volumes_are_listed_after_the_destroy(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    class Gone(DeployedEngine):
        """Fake engine whose state is empty after `destroy`."""

        def resources(self) -> list[dict[str, Any]]:
            return [] if "destroy" in self.commands else super().resources()

    monkeypatch.setattr(down, "confirm", lambda *_: None)
    monkeypatch.setattr(down, "disable_cloud_protections", lambda *_: [])
    monkeypatch.setattr(down, "kubeconfig_path", lambda stack: tmp_path / stack)
    monkeypatch.setattr(aws_session, "for_stack", lambda engine: engine.stack)
    monkeypatch.setattr(aws_leftovers, "pod_volumes", lambda session, stack: [f"volume vol-1 of {stack}"])
    down.down(Gone(resource("aws:ec2/vpc:Vpc", "network")))
    output = capsys.readouterr()
    assert "volume vol-1 of prod-aws" in output.out + output.err


def test_control_plane_is_found_inside_another_component() -> None:
    planes = ["kube-ha:index:ControlPlane", "kube-ha:aws:ControlPlane"]
    resources = [{**resource(kind, "company"), "inputs": {"of": kind}} for kind in planes]
    assert stack_state.control_plane_inputs(resources) == {"of": "kube-ha:aws:ControlPlane"}
    assert stack_state.control_plane_inputs(resources[:1]) is None
