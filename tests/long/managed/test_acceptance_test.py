"""`kube-ha acceptance-test` deletes its stack on every cloud, also after an interruption."""

import os
import signal
import threading

import pytest

from kube_ha.cli.acceptance import command, stack_copy
from kube_ha.cli.acceptance.lifecycle import Checks, Lifecycle
from kube_ha.cli.acceptance.steps import CheckError
from kube_ha.cli.clouds import cloud_commands
from kube_ha.node.base.waiting import wait_until
from tests.support.emulation.acceptance import NAME, account, failing_with


@pytest.mark.timeout(600)
@pytest.mark.parametrize("stack", ["small-aks", "small-gke"])
def test_the_resources_that_a_destroy_keeps_are_deleted_too(stack, tmp_path, monkeypatch, capsys):
    # These clouds have no emulator for the CLI's own requests, which the tests of kube_ha.cli cover.
    monkeypatch.setattr(cloud_commands, "for_cloud", lambda _: cloud_commands.CloudCommands())

    def fail(engine):
        assert any(resource.get("retainOnDelete") for resource in engine.resources())
        raise CheckError("no Node is Ready")

    with account(tmp_path, stack) as (source, cloud):
        assert command.run_copy(source, NAME, tmp_path / "report.html", failing_with(fail)) == 1
        assert "error: no Node is Ready" in capsys.readouterr().err
        assert not list(cloud.ledger.entries())
        assert not stack_copy.folder(NAME, source.repository).exists()


@pytest.mark.timeout(600)
def test_a_cancelled_creation_is_deleted_and_a_blocked_deletion_can_be_resumed(tmp_path, monkeypatch, capsys):
    with account(tmp_path, "dev-eks") as (source, cloud):

        def vpcs():
            return [vpc["VpcId"] for vpc in cloud.aws("ec2", "describe_vpcs")["Vpcs"] if not vpc["IsDefault"]]

        foreign = []

        def block_and_cancel():
            wait_until(vpcs, 300, 0.2)
            foreign.append(cloud.aws("ec2", "create_route_table", VpcId=vpcs()[0])["RouteTable"]["RouteTableId"])
            os.kill(os.getpid(), signal.SIGTERM)

        threading.Thread(target=block_and_cancel, daemon=True).start()
        assert (
            command.run_copy(source, NAME, tmp_path / "report.html", lambda engine: Lifecycle(engine, Checks())) == 130
        )
        printed = capsys.readouterr().out
        assert f"left, unexpected: VPC {vpcs()[0]}".lower() in printed.lower()
        assert f"run `kube-ha acceptance-test --clean-up {NAME}`" in printed

        cloud.aws("ec2", "delete_route_table", RouteTableId=foreign[0])
        monkeypatch.setattr(command, "Engine", lambda *_: source)
        assert command.clean_up(NAME, source.repository) == 0
        assert not vpcs()
        assert not cloud.aws("iam", "list_roles")["Roles"]
        assert not stack_copy.folder(NAME, source.repository).exists()
