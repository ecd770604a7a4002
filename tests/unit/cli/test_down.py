"""What `make down` adds to `pulumi destroy`."""

import json
import sys
from contextlib import nullcontext
from pathlib import Path
from typing import Any

import pytest

from kube_ha.cli import down, stack_state
from kube_ha.cli.aws import leftovers as aws_leftovers
from kube_ha.cli.aws import session as aws_session
from kube_ha.cli.engine import EngineError
from kube_ha.cli.refused import RefusedError
from tests.support.cli.engines import LOCAL, Up, resource


def test_down_names_everything_that_holds_data_or_is_protected() -> None:
    assert stack_state.describe_data(LOCAL) == [
        "PrivateKey etcd-peer-ca (protected)",
        "Volume master-1 (protected)",
        "Bucket snapshots",
    ]


def test_what_outlives_the_stack_is_not_among_what_is_lost(capsys: pytest.CaptureFixture[str]) -> None:
    kept = {**resource("aws:s3/bucket:Bucket", "prod-aws", protect=True), "retainOnDelete": True}
    down.print_deletion_plan("prod-aws", [kept, resource("aws:ebs/volume:Volume", "member-1", protect=True)])
    said = capsys.readouterr().err
    assert "its data:\n  Volume member-1 (protected)\nit keeps:\n  Bucket prod-aws (protected)\n" in said


def test_what_stays_is_named_also_when_the_destroy_fails(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(down, "confirm", lambda *_: None)
    monkeypatch.setattr(down, "disable_cloud_protections", lambda *_: ["key k-1: `aws kms schedule-key-deletion …`"])
    monkeypatch.setattr(down, "kubeconfig_path", lambda stack: tmp_path / stack)
    (tmp_path / "prod-aws").touch()

    class Failing(Up):
        def run(self, *arguments: str) -> None:
            raise EngineError("pulumi destroy --stack prod-aws ended with 255")

    with pytest.raises(EngineError):
        down.down(Failing(resource("aws:ec2/vpc:Vpc", "network")))
    assert "still there, with the command that removes it:\n  key k-1" in capsys.readouterr().err
    assert (tmp_path / "prod-aws").exists(), "the cluster may still be there"


def test_a_stack_that_another_clone_made_is_not_touched(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("KUBE_HA_LOCAL_ROOT", str(tmp_path))
    urn = "urn:pulumi:local::kube-ha::local:index:Volume::v"
    spec = {"name": "v", "network": "local", "zone": "zone-a", "sizeMb": 8}
    (tmp_path / "theirs/.state").mkdir(parents=True)
    made = {"id": "v", "kind": "Volume", "owner": {"stack": "local", "urn": urn}, "spec": spec}
    backend = f"file://{tmp_path}/theirs/.state"
    (tmp_path / "state.json").write_text(json.dumps({"resources": {"v": {**made, "backend": backend}}}))
    engine = Up()
    engine.stack = "local"
    with pytest.raises(RefusedError, match=f"stack local on this machine is that of {tmp_path}/theirs"):
        down.down(engine)
    assert engine.told == []


def test_a_stack_with_one_resource_in_a_cloud_is_not_local() -> None:
    assert stack_state.is_local(LOCAL)
    assert not stack_state.is_local([*LOCAL, resource("aws:ec2/vpc:Vpc", "network")])


@pytest.mark.parametrize(
    ("terminal", "answer", "refused"),
    [
        (True, "prod-aws", ""),
        (True, "prod-azure", "that was not prod-aws; nothing was changed"),
        (False, "", "nothing was changed: confirming it takes a terminal; run `make down` on a terminal"),
    ],
)
def test_down_of_a_cloud_stack_begins_when_its_name_was_typed(
    terminal: bool, answer: str, refused: str, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    monkeypatch.setattr(sys.stdin, "isatty", lambda: terminal, raising=False)
    monkeypatch.setattr("builtins.input", lambda _: answer)
    monkeypatch.setattr(down, "kubeconfig_path", lambda stack: tmp_path / stack)
    engine = Up(resource("aws:ec2/vpc:Vpc", "network"))
    with pytest.raises(RefusedError, match=refused) if refused else nullcontext():
        down.down(engine)
    assert engine.told == ([] if refused else ["state unprotect", "destroy"])


def test_volumes_of_pods_are_named_when_all_else_of_a_stack_is_gone(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    class Gone(Up):
        """Whose `destroy` leaves nothing."""

        def resources(self) -> list[dict[str, Any]]:
            return [] if "destroy" in self.told else super().resources()

    monkeypatch.setattr(down, "confirm", lambda *_: None)
    monkeypatch.setattr(down, "disable_cloud_protections", lambda *_: [])
    monkeypatch.setattr(down, "kubeconfig_path", lambda stack: tmp_path / stack)
    monkeypatch.setattr(aws_session, "for_stack", lambda engine: engine.stack)
    monkeypatch.setattr(aws_leftovers, "pod_volumes", lambda session, stack: [f"volume vol-1 of {stack}"])
    down.down(Gone(resource("aws:ec2/vpc:Vpc", "network")))
    said = capsys.readouterr()
    assert "volume vol-1 of prod-aws" in said.out + said.err


def test_a_control_plane_is_found_also_within_somebody_elses_component() -> None:
    planes = ["kube-ha:index:ControlPlane", "kube-ha:aws:ControlPlane"]
    found = [{**resource(kind, "company"), "inputs": {"of": kind}} for kind in planes]
    assert stack_state.control_plane_inputs(found) == {"of": "kube-ha:aws:ControlPlane"}
    assert stack_state.control_plane_inputs(found[:1]) is None
