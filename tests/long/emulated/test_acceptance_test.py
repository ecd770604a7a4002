"""`kube-ha acceptance-test` deletes an EKS stack after a failure. The group `managed` covers the other clouds."""

from kube_ha.cli.acceptance import command, stack_copy
from kube_ha.cli.acceptance.steps import CheckError
from kube_ha.cli.clouds.aws.commands import AwsCommands
from kube_ha.components.aws.policies import kubernetes_tag
from kube_ha.toolchain.environment import LOCAL_PASSPHRASE
from tests.support.cli.aws.fixtures import tagged
from tests.support.emulation.acceptance import NAME, account, failing_with, stacks


def test_after_a_failure_everything_is_deleted_and_the_report_has_no_secret(tmp_path, capsys):
    with account(tmp_path, "small-eks") as (source, cloud):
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
        assert stacks(source) == (["Pulumi.small-eks.yaml"], ["small-eks"])
        assert not stack_copy.folder(NAME, source.repository).exists()
