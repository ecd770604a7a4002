"""`kube-ha status` and `kube-ha logs` on an emulated AWS, while the Kubernetes API is unreachable."""

import json
import time
from types import SimpleNamespace

import pytest

from kube_ha.cli.clouds.aws import session, status
from kube_ha.cli.status import collect, logs
from kube_ha.cli.status.show import show_status
from kube_ha.node.etcd.record import Keys
from kube_ha.node.healing import heartbeat
from kube_ha.operations.base.refused import RefusedError
from kube_ha.policy.clusters import EKS
from tests.support.cli.aws.fixtures import new_subnet, replace_client
from tests.support.cli.engines import DeployedEngine, resource

CONSOLE = (
    "[  OK  ] Started \x1b[0;1;39mkube-ha agent\x1b[0m.\r\n"
    "kube-ha kernel: done in 0.1 s\r\n"
    "[   12.345678] env[37]: kube-ha kernel: done in 0.1 s\r\n"
    "ip-10-0-0-1 login: kube-ha etcd: waiting for a quorum\r\n"
    "login: 2026-12-30T02:00:00.123Z kube-ha status: not ready, etcd: waiting\r\n"
)


def engine_with(declaration, *resources):
    control_plane = resource("kube-ha:aws:ControlPlane", "prod-aws")
    return DeployedEngine(
        {**control_plane, "inputs": {"cloud": "aws", "kubernetesVersion": "1.37.2", **declaration}}, *resources
    )


@pytest.fixture(autouse=True)
def without_api(aws, monkeypatch):
    def unreachable(_):
        raise RefusedError("connection refused")

    monkeypatch.setattr(session, "for_stack", lambda _: aws)
    monkeypatch.setattr(collect, "admin_kubectl", unreachable)


@pytest.fixture
def cluster(aws, request):
    """Create a control plane node whose group does not know its name, as in a critical stack, and its heartbeat."""
    name = request.node.name.replace("_", "-")[-50:].strip("-")
    ec2, autoscaling, s3 = map(aws.client, ("ec2", "autoscaling", "s3"))
    data = {"ImageId": "ami-12c6146b", "InstanceType": "m1.small"}
    template = ec2.create_launch_template(LaunchTemplateName=name, LaunchTemplateData=data)["LaunchTemplate"]
    template_id = template["LaunchTemplateId"]
    autoscaling.create_auto_scaling_group(
        AutoScalingGroupName=name, MinSize=1, MaxSize=1, VPCZoneIdentifier=new_subnet(aws)["SubnetId"],
        LaunchTemplate={"LaunchTemplateId": template_id, "Version": "1"},
        Tags=[{"Key": "kube-ha:role", "Value": "master"}],
    )  # fmt: skip
    (group,) = autoscaling.describe_auto_scaling_groups(AutoScalingGroupNames=[name])["AutoScalingGroups"]
    instance = group["Instances"][0]["InstanceId"]
    s3.create_bucket(Bucket=name, CreateBucketConfiguration={"LocationConstraint": aws.region})
    member = heartbeat.EtcdMember(version="3.7.1", leader=True, learner=False)
    beat = heartbeat.Heartbeat(time=time.time(), instance=instance, ready=True, phase="ready", message="", etcd=member)
    s3.put_object(Bucket=name, Key=Keys("u1").heartbeat("master-1"), Body=beat.encode())
    machines = [{"name": "master-1", "zone": "eu-west-1a"}]
    engine = engine_with(
        {"controlPlane": "self-managed", "masters": machines, "members": machines},
        resource("kube-ha:index:Pki", "pki", uid="u1"),
        resource("aws:s3/bucket:Bucket", "prod-aws", bucket=name),
        resource(status.GROUP, "masters", name=name),
    )
    yield SimpleNamespace(engine=engine, name=name, instance=instance, template_id=template_id, data=data)
    autoscaling.delete_auto_scaling_group(AutoScalingGroupName=name, ForceDelete=True)


def read_status(engine, capsys):
    assert show_status(engine, as_json=True) == 3
    return json.loads(capsys.readouterr().out)


def test_status_shows_machines_and_a_pending_update(aws, cluster, capsys):
    report = read_status(cluster.engine, capsys)
    assert [(entry["name"], entry["state"], entry["etcd_role"]) for entry in report["machines"]] == [
        ("master-1", "ready", "leader")
    ]
    assert (report["api_reachable"], report["updating"]) == (False, [])
    aws.client("ec2").create_launch_template_version(
        LaunchTemplateId=cluster.template_id, LaunchTemplateData=cluster.data
    )
    aws.client("autoscaling").update_auto_scaling_group(
        AutoScalingGroupName=cluster.name, LaunchTemplate={"LaunchTemplateId": cluster.template_id, "Version": "2"}
    )
    assert read_status(cluster.engine, capsys)["updating"] == ["master-1"]


def test_logs_prints_only_the_agents_lines(aws, cluster, capsys):
    assert status.console(aws, cluster.instance), "the emulator did not accept the request"
    outputs = {cluster.instance: {"Output": CONSOLE}}
    replace_client(aws, "ec2", SimpleNamespace(get_console_output=lambda **request: outputs[request["InstanceId"]]))
    assert logs.print_log(cluster.engine, "master-1", 200) == 0
    assert capsys.readouterr().out.splitlines() == [
        "kube-ha kernel: done in 0.1 s",
        "kube-ha etcd: waiting for a quorum",
        "2026-12-30T02:00:00.123Z kube-ha status: not ready, etcd: waiting",
    ]
    logs.print_log(cluster.engine, cluster.instance, 1)
    assert capsys.readouterr().out == "2026-12-30T02:00:00.123Z kube-ha status: not ready, etcd: waiting\n"
    with pytest.raises(RefusedError, match=f"no instance for master-9. Its instances are: {cluster.instance}"):
        logs.print_log(cluster.engine, "master-9", 1)


def test_status_of_eks_comes_from_aws(aws, capsys):
    eks, role, subnets = aws.client("eks"), "arn:aws:iam::123456789012:role/eks", ["subnet-1", "subnet-2"]
    eks.create_cluster(name="status", version="1.37", roleArn=role, resourcesVpcConfig={"subnetIds": subnets})
    eks.create_nodegroup(clusterName="status", nodegroupName="system", version="1.36", nodeRole=role, subnets=subnets)
    engine = engine_with({"controlPlane": "managed", "members": []}, resource(EKS, "status", name="status"))
    try:
        parts = read_status(engine, capsys)["managed_parts"]
    finally:
        eks.delete_nodegroup(clusterName="status", nodegroupName="system")
        eks.delete_cluster(name="status")
    assert [(part["name"], part["version"], part["state"]) for part in parts] == [
        ("control plane", "1.37", "ACTIVE"), ("system", "1.36", "ACTIVE"),
    ]  # fmt: skip
    with pytest.raises(RefusedError, match="managed control plane, which runs no kube-ha agent"):
        logs.print_log(engine, "master-1", 1)
