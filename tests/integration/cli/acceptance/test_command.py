"""`kube-ha acceptance-test` asks first, and deletes everything after a failure. Long tests run all its checks."""

import json

import pytest

from kube_ha.cli.acceptance import command, stack_copy
from kube_ha.cli.acceptance.steps import CheckError
from kube_ha.cli.clouds.aws.commands import AwsCommands
from kube_ha.components.aws.policies import kubernetes_tag
from kube_ha.operations.base.refused import RefusedError
from kube_ha.toolchain.environment import LOCAL_PASSPHRASE
from tests.support.cli.aws.fixtures import tagged
from tests.support.emulation.acceptance import account, failing_with

NAME = "acceptance-123abc"


@pytest.fixture(scope="module")
def opened(tmp_path_factory):
    with account(tmp_path_factory.mktemp("acceptance"), "small-eks") as engine_and_cloud:
        yield engine_and_cloud


def stacks(source):
    files = sorted(path.name for path in source.file.parent.iterdir())
    return files, [entry["name"] for entry in json.loads(source.read("stack", "ls", "--json"))]


UNCHANGED = (["Pulumi.small-eks.yaml"], ["small-eks"])


def test_the_cost_is_stated_and_nothing_is_created_without_a_confirmation(opened, tmp_path, capsys, monkeypatch):
    source, _ = opened
    monkeypatch.setattr(AwsCommands, "require_api_access", lambda *_: None)
    with pytest.raises(RefusedError, match=r"confirmation requires a terminal.*--yes"):
        command.run(source, tmp_path / "report.html", yes=False)
    printed = " ".join(capsys.readouterr().err.split())
    monthly = float(printed.partition("estimated cost: US$ ")[2].split()[0].replace(",", ""))
    assert float(printed.partition("costs about US$ ")[2].split()[0]) == pytest.approx(monthly / 730, abs=0.01)
    assert monthly > 100
    assert stacks(source) == UNCHANGED


def test_a_secret_setting_is_encrypted_again_for_the_copy(opened):
    source, _ = opened
    before = source.file.read_text()
    source.read("config", "set", "--secret", "--path", "kube-ha:tags.team", typed="hidden-team")
    source.read("config", "set", "--secret", "aws:token", typed="hidden-token")
    engine = stack_copy.create(source, NAME)
    try:
        assert "hidden" not in engine.file.read_text()
        assert engine.settings.tags == {"team": "hidden-team"}
        assert engine.read("config", "get", "aws:token", "--stack", NAME).strip() == "hidden-token"
        engine.configure({"tags": {**engine.settings.tags, "stage": "test"}})
        assert "hidden" not in engine.file.read_text()
        assert engine.settings.tags == {"team": "hidden-team", "stage": "test"}
    finally:
        stack_copy.remove(engine)
        source.file.write_text(before)


def test_after_a_failure_everything_is_deleted_and_the_report_has_no_secret(opened, tmp_path, capsys):
    source, cloud = opened
    # This is the passphrase of a user who has set none.
    source.env["PULUMI_CONFIG_PASSPHRASE"] = LOCAL_PASSPHRASE
    passphrases = []

    def fail(engine):
        cloud.aws(
            "ec2",
            "create_volume",
            AvailabilityZone="eu-west-1a",
            Size=1,
            **tagged("volume", {kubernetes_tag(NAME): "owned"}),
        )
        assert cloud.aws("backup", "list_backup_vaults")["BackupVaultList"]
        assert len(AwsCommands().find_leftovers(engine, [])) > 2
        passphrases.append(engine.env["PULUMI_CONFIG_PASSPHRASE"])
        raise CheckError(f"no Node is Ready: {passphrases[0]}")

    assert command.run_copy(source, NAME, tmp_path / "report.html", failing_with(fail)) == 1
    page, printed = (tmp_path / "report.html").read_text(), capsys.readouterr().out
    assert page.count("<pre>no Node is Ready: [secret]</pre>") == 1
    assert len(passphrases[0]) > 30
    assert [line.split(": ")[0] for line in printed.splitlines() if line.startswith("left")] == [
        "left, no action needed"
    ]
    assert not cloud.aws("eks", "list_clusters")["clusters"]
    assert not cloud.aws("backup", "list_backup_vaults")["BackupVaultList"]
    assert not cloud.aws("ec2", "describe_volumes")["Volumes"]
    keys = [
        cloud.aws("kms", "describe_key", KeyId=key["KeyId"])["KeyMetadata"]
        for key in cloud.aws("kms", "list_keys")["Keys"]
    ]
    assert {key["KeyState"] for key in keys if key["KeyManager"] == "CUSTOMER"} == {"PendingDeletion"}
    assert stacks(source) == UNCHANGED
    assert not stack_copy.folder(NAME, source.repository).exists()
