"""`kube-ha acceptance-test` lists a bucket with locked snapshots, keeps it private, and can delete it later."""

from datetime import UTC, datetime, timedelta

import pytest

from kube_ha.cli.acceptance import command, stack_copy
from kube_ha.cli.acceptance.steps import CheckError
from kube_ha.cli.clouds import cloud_commands
from kube_ha.platforms.registry import Cloud
from tests.support.emulation.acceptance import NAME, account, failing_with
from tests.support.emulation.artifacts import made

__all__ = ["made"]


@pytest.mark.timeout(900)
@pytest.mark.usefixtures("made")
def test_a_locked_snapshot_delays_only_the_deletion_of_its_bucket_and_key(tmp_path, capsys, monkeypatch):
    # The copy's short retention is a setting that `pulumi up` waits for the machines to apply, and none boots here.
    monkeypatch.setattr(stack_copy, "copy_settings", lambda settings: (dict(settings), []))
    with account(tmp_path, "prod-aws") as (source, cloud):

        def buckets():
            return [bucket["Name"] for bucket in cloud.aws("s3", "list_buckets")["Buckets"]]

        def lock_and_fail(engine):
            store = cloud_commands.for_cloud(Cloud.AWS).store(engine)
            store.put("clusters/snapshot", b"data", retain_until=(datetime.now(UTC) + timedelta(days=1)).timestamp())
            raise CheckError("no Node is Ready")

        assert command.run_copy(source, NAME, tmp_path / "report.html", failing_with(lock_and_fail)) == 1
        printed, (bucket,) = capsys.readouterr().out, buckets()
        assert f"left, locked: Bucket {bucket}" in printed
        assert "left, unexpected" not in printed
        assert f"--clean-up {NAME}" in printed
        assert all(cloud.aws("s3", "get_public_access_block", Bucket=bucket)["PublicAccessBlockConfiguration"].values())

        # Only the emulator allows shortening a lock.
        ended = {"Mode": "COMPLIANCE", "RetainUntilDate": datetime.now(UTC) - timedelta(seconds=1)}
        cloud.aws("s3", "put_object_retention", Bucket=bucket, Key="clusters/snapshot", Retention=ended)
        monkeypatch.setattr(command, "Engine", lambda *_: source)
        assert command.clean_up(NAME, source.repository) == 0
        assert not buckets()
        assert not stack_copy.folder(NAME, source.repository).exists()
