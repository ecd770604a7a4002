"""A worker on AWS joins with a token that the masters keep in the secret store, and reads nothing else."""

import json
import os
from datetime import UTC, datetime, timedelta
from pathlib import Path
from types import SimpleNamespace

import boto3
import pytest
from botocore.exceptions import ClientError

from kube_ha.node.agent.cloud import AccessDeniedError
from kube_ha.node.agent.kubernetes.worker_token import renew, token_secret
from kube_ha.node.kubernetes import bootstrap_token, worker_drain
from kube_ha.node.kubernetes.bootstrap_token import SECRET
from tests.support.api_server import ApiServer
from tests.support.aws.agent import world as worlds
from tests.support.aws.agent.fixtures import Machine, boot
from tests.support.aws.agent.world import World
from tests.support.aws.stacks import NAMES, of

NOW = datetime.now(UTC)


@pytest.mark.timeout(240)
def test_masters_keep_a_token_that_the_api_server_knows_and_renew_it_before_it_ends(
    machine: Machine, api: ApiServer
) -> None:
    assert renew(machine.cloud, api.kubectl, NOW)
    first = machine.cloud.secret(SECRET).decode()
    assert not renew(machine.cloud, api.kubectl, NOW + timedelta(hours=11))
    assert renew(machine.cloud, api.kubectl, NOW + timedelta(hours=13))
    second = machine.cloud.secret(SECRET).decode()
    assert first != second
    assert token_secret(api.kubectl, first) is not None, "a worker that has just read it can still join"
    api.kubectl("delete", "secret", bootstrap_token.name(second), "--namespace=kube-system")
    assert renew(machine.cloud, api.kubectl, NOW + timedelta(hours=13)), "as after a restore"
    third = machine.cloud.secret(SECRET).decode()
    assert third != second
    assert token_secret(api.kubectl, third) is not None


def test_a_workers_role_reads_its_token_and_binaries_and_nothing_else(
    machine: Machine, world: World, tmp_path: Path
) -> None:
    machine.cloud.keep_secret(SECRET, b"abcdef.0123456789abcdef")
    machine.cloud.put("clusters/snapshot", b"everything")
    world.ask("s3", "put_object", Bucket=worlds.BUCKET, Key="artifacts/0123/kubelet", Body=b"binary")
    (instance,) = world.launch("worker-machines", role="worker")
    allowed = worlds.policy(worlds.CLUSTER, "worker")
    with boot(world, instance, "worker", tmp_path, policy=allowed) as worker:
        assert worker.cloud.secret(SECRET) == b"abcdef.0123456789abcdef"
        assert worker.cloud.get("artifacts/0123/kubelet")[0] == b"binary"
        for refused in (
            lambda: worker.cloud.keep_secret(SECRET, b"mine"),
            lambda: worker.cloud.get("clusters/snapshot"),
            lambda: worker.cloud.put("artifacts/0123/kubelet", b"mine"),
            lambda: worker.cloud.list("clusters/"),
            worker.cloud.routes,
        ):
            with pytest.raises(AccessDeniedError):
                refused()


def test_a_worker_of_a_group_may_say_that_it_is_drained_and_ask_the_group_nothing_else(
    world: World, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    group = "small-aws-workers-general"
    (instance,) = world.launch(group)
    name = {"AutoScalingGroupName": group}
    world.ask("autoscaling", "delete_lifecycle_hook", **name, LifecycleHookName="leave")
    ending = "autoscaling:EC2_INSTANCE_TERMINATING"
    world.ask("autoscaling", "put_lifecycle_hook", **name, LifecycleHookName=group, LifecycleTransition=ending)
    policy = worlds.policy_with("worker", workers=[{"name": "general"}])
    with boot(world, instance, "drained", tmp_path, policy=policy):
        monkeypatch.setattr(worker_drain, "METADATA", f"{os.environ['AWS_EC2_METADATA_SERVICE_ENDPOINT']}/latest")
        autoscaling = boto3.client("autoscaling", region_name=worlds.REGION)

        def run(command: list[str], *, check: bool) -> SimpleNamespace:
            """What AWS's command line does."""
            words = dict(zip(command[5::2], command[6::2], strict=True))
            given = {"".join(map(str.title, name[2:].split("-"))): value for name, value in words.items()}
            autoscaling.complete_lifecycle_action(**given)
            return SimpleNamespace(returncode=0)

        monkeypatch.setattr("kube_ha.node.kubernetes.worker_drain.subprocess.run", run)
        assert not worker_drain.taken()
        end = {"InstanceId": instance, "ShouldDecrementDesiredCapacity": False}
        world.ask("autoscaling", "terminate_instance_in_auto_scaling_group", **end)
        assert worker_drain.taken()
        assert instance in world.instances(group), "its group waits"
        worker_drain.let_go(group)
        assert instance not in world.instances(group)
        for refused in (
            autoscaling.describe_auto_scaling_groups,
            lambda: autoscaling.terminate_instance_in_auto_scaling_group(**end),
            lambda: autoscaling.set_desired_capacity(**name, DesiredCapacity=0),
        ):
            with pytest.raises(ClientError, match="not authorized"):
                refused()


@pytest.mark.parametrize("stack", NAMES)
def test_a_workers_role_is_for_one_secret_and_for_what_is_public_in_the_bucket(stack: str) -> None:
    policy = json.loads(of(stack, "iam.RolePolicy")[f"{stack}-worker"].inputs["policy"])
    token, opened, files, read = policy["Statement"]
    assert (token["Action"], files["Action"]) == (["secretsmanager:GetSecretValue"], ["s3:GetObject"])
    assert token["Resource"].endswith(f"{stack}-worker-token")
    assert files["Resource"].endswith(f":{stack}/artifacts/*")
    for decrypting, context, what in ((opened, "SecretARN", token["Resource"]), (read, "aws:s3:arn", f":{stack}")):
        assert decrypting["Action"] == ["kms:Decrypt"]
        assert decrypting["Condition"]["StringEquals"][f"kms:EncryptionContext:{context}"].endswith(what)


@pytest.mark.parametrize("stack", NAMES)
def test_masters_alone_write_the_token_and_no_other_secret(stack: str) -> None:
    for role, policy in of(stack, "iam.RolePolicy").items():
        writing = [
            statement["Resource"]
            for statement in json.loads(policy.inputs["policy"])["Statement"]
            if "secretsmanager:PutSecretValue" in statement["Action"]
        ]
        assert len(writing) == (role == f"{stack}-master"), role
        assert all(len(arns) == 1 and arns[0].endswith("worker-token") for arns in writing)
