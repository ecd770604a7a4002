"""What a machine on AWS finds out, takes and says, with the role that the stack gives it and nothing else."""

import json
from pathlib import Path

import pytest

from kube_ha.node.agent.cloud import CloudError, NotFoundError
from kube_ha.node.agent.clouds.aws import Aws
from kube_ha.node.kubernetes.bootstrap_token import SECRET
from tests.support.aws.agent import world as worlds
from tests.support.aws.agent.fixtures import Machine, boot
from tests.support.aws.agent.world import BUCKET, CLUSTER, World

ADDRESS = "10.77.16.16"
OF_CLUSTER = [{"Name": "Cluster", "Value": CLUSTER}]
PODS = "10.244.1.0/24"


def test_a_machine_finds_itself(machine: Machine, world: World) -> None:
    found = machine.cloud.instance()
    assert (found.id, found.machine, found.group) == (machine.instance, "test_machine-1", "test_machine-1")
    assert (found.zone, found.address) == ("eu-west-1a", world.interface(machine.instance)["PrivateIpAddress"])
    assert found.template == found.desired_template


def test_it_learns_that_its_groups_template_changed(machine: Machine, world: World) -> None:
    data = {"ImageId": "ami-0abc", "InstanceType": "m7a.large", "UserData": "aGk="}
    world.ask("ec2", "create_launch_template_version", LaunchTemplateId=world.template, LaunchTemplateData=data)
    launch_from(world, "2")
    found = machine.cloud.instance()
    launch_from(world, "1")
    assert found.template == f"{world.template}:1"
    assert found.desired_template == f"{world.template}:2"


def launch_from(world: World, version: str) -> None:
    """Give the machine's group this version of its template."""
    change = {"LaunchTemplateId": world.template, "Version": version}
    world.ask("autoscaling", "update_auto_scaling_group", AutoScalingGroupName="test_machine-1", LaunchTemplate=change)


def test_it_takes_its_address_and_speaks_from_it(machine: Machine, world: World) -> None:
    machine.cloud.take_address(ADDRESS)
    taken = [command[3].split("/")[0] for command in machine.commands if command[:3] == ["ip", "address", "replace"]]
    assert ADDRESS in taken
    assert any(command[:3] == ["ip", "route", "replace"] and ADDRESS in command for command in machine.commands)
    addresses = world.interface(machine.instance)["PrivateIpAddresses"]
    assert ADDRESS in {entry["PrivateIpAddress"] for entry in addresses}


def holding(world: World, address: str, uid: str) -> str:
    """A new interface of the cluster with this uid, whose second address this is."""
    tags = worlds.tags("network-interface", uid=uid)
    made = world.ask("ec2", "create_network_interface", SubnetId=world.subnet, TagSpecifications=tags)
    interface = str(made["NetworkInterface"]["NetworkInterfaceId"])
    world.ask("ec2", "assign_private_ip_addresses", NetworkInterfaceId=interface, PrivateIpAddresses=[address])
    return interface


def holder(world: World, address: str) -> str:
    having = [{"Name": "addresses.private-ip-address", "Values": [address]}]
    (found,) = world.ask("ec2", "describe_network_interfaces", Filters=having)["NetworkInterfaces"]
    return str(found["NetworkInterfaceId"])


def test_it_takes_its_address_from_its_predecessor(machine: Machine, world: World) -> None:
    holding(world, address := "10.77.16.20", worlds.UID)
    machine.cloud.take_address(address)
    assert holder(world, address) == world.interface(machine.instance)["NetworkInterfaceId"]
    world.ask(
        "ec2", "unassign_private_ip_addresses", NetworkInterfaceId=holder(world, address), PrivateIpAddresses=[address]
    )


def test_it_never_takes_a_foreign_address(machine: Machine, world: World, monkeypatch: pytest.MonkeyPatch) -> None:
    foreign = holding(world, address := "10.77.16.21", "of-another-cluster")
    with pytest.raises(CloudError, match=f"{address} is in use by {foreign}"):
        machine.cloud.take_address(address)
    # In a shared subnet EC2 does not list the interfaces of other accounts.
    monkeypatch.setattr(machine.cloud._ec2, "describe_network_interfaces", lambda **_: {"NetworkInterfaces": []})
    with pytest.raises(CloudError, match="already assigned"):
        machine.cloud.take_address(address)
    assert holder(world, address) == foreign


def test_it_attaches_its_volume_once(machine: Machine, world: World) -> None:
    disk = machine.cloud.attach_volume()
    with world.without(machine.role, "ec2:AttachVolume"):
        assert machine.cloud.attach_volume() == disk
    named = [{"Name": "tag:kube-ha:machine", "Values": ["test_machine-1"]}]
    (volume,) = world.ask("ec2", "describe_volumes", Filters=named)["Volumes"]
    assert [attachment["InstanceId"] for attachment in volume["Attachments"]] == [machine.instance]
    assert disk.endswith(volume["VolumeId"].replace("-", ""))


def test_it_reads_its_secret_and_knows_when_there_is_none(machine: Machine) -> None:
    assert json.loads(machine.cloud.secret("etcd-peer-ca")) == {"key": "k"}
    with pytest.raises(NotFoundError):
        machine.cloud.secret("no-such")
    with pytest.raises(NotFoundError, match="can't find the specified secret value"):
        machine.cloud.secret(SECRET)


def test_its_pods_are_reached_through_it_until_somebody_says_otherwise(machine: Machine, world: World) -> None:
    machine.cloud.route(PODS)
    machine.cloud.route(PODS)
    via = machine.cloud.routes()[PODS]
    machine.cloud.unroute(PODS, "10.9.9.9")
    assert machine.cloud.routes() == {PODS: via}
    interface = world.interface(machine.instance)
    assert interface["SourceDestCheck"] is False
    machine.cloud.unroute(PODS, via)
    assert machine.cloud.routes() == {}


def test_routes_of_machines_without_an_agent_move_to_their_next_machine(machine: Machine, world: World) -> None:
    one, other = (world.interface(instance)["PrivateIpAddress"] for instance in world.launch("workers", 2))
    machine.cloud.route(PODS, one)
    assert machine.cloud.routes() == {PODS: one}
    machine.cloud.route(PODS, other)
    assert machine.cloud.routes() == {PODS: other}
    machine.cloud.unroute(PODS, other)
    with pytest.raises(CloudError, match=r"no network interface has the address 10\.77\.99\.99"):
        machine.cloud.route(PODS, "10.77.99.99")


def test_what_it_wraps_is_not_readable(machine: Machine) -> None:
    wrapped = machine.cloud.wrap(b"recovery key" * 1000)
    assert b"recovery" not in wrapped
    assert set(json.loads(wrapped)) == {"key", "nonce", "content"}


def test_it_tells_how_it_is(machine: Machine, world: World) -> None:
    machine.cloud.report(ready=False, phase="etcd", message="waiting", certificate_days=None, concerns=())
    machine.cloud.report(ready=True, phase="ready", message="all is well", certificate_days=120.0, concerns=["dns"])
    metrics = world.ask("cloudwatch", "list_metrics", Namespace="kube-ha")["Metrics"]
    of_cluster = [metric["MetricName"] for metric in metrics if metric["Dimensions"] == OF_CLUSTER]
    assert sorted(of_cluster) == ["CertificateDays", "Concerns", "Outages", "Unwell"]


def test_it_answers_the_groups_hook_when_it_is_to_end(world: World, tmp_path: Path) -> None:
    (instance,) = world.launch("ending", machine="ending", role="master")
    with boot(world, instance, "role-of-ending", tmp_path) as machine:
        assert not machine.cloud.ending()
        end = {"InstanceId": instance, "ShouldDecrementDesiredCapacity": False}
        world.ask("autoscaling", "terminate_instance_in_auto_scaling_group", **end)
        assert machine.cloud.ending()
        machine.cloud.stay()
        assert instance in world.instances("ending"), "the hook holds it"
        machine.cloud.let_go()
        assert instance not in world.instances("ending")


def test_it_has_a_worker_replaced_by_its_group(machine: Machine, world: World) -> None:
    (unready,) = world.launch("unready")
    machine.cloud.replace_worker(unready)
    assert len(world.instances("unready")) == 2, "its successor starts while its hook holds it"
    with pytest.raises(CloudError, match="i-0123"):
        machine.cloud.replace_worker("i-0123")


def test_it_knows_which_machines_have_ended_for_good(machine: Machine, world: World) -> None:
    ended, runs = world.launch("some", 2)
    world.ask("ec2", "terminate_instances", InstanceIds=[ended])
    others = [f"i-{number}" for number in range(300)]
    assert machine.cloud.terminated([ended, runs, *others]) == {ended}


def test_an_instance_of_no_stack_says_so(machine: Machine, world: World) -> None:
    tag = {"Resources": [machine.instance], "Tags": [{"Key": "kube-ha:cluster", "Value": worlds.CLUSTER}]}
    world.ask("ec2", "delete_tags", **tag)
    try:
        with pytest.raises(CloudError, match="not launched from a kube-ha launch template"):
            Aws(BUCKET).route(PODS)
    finally:
        world.ask("ec2", "create_tags", **tag)
