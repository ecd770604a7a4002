"""Tests of LoadBalancer Services with the real AWS cloud controller manager, on emulated AWS."""

import json
from collections.abc import Iterator
from typing import Any

import pytest

from kube_ha.node.addons import service_balancers
from kube_ha.node.addons.installation import apply_objects
from tests.integration.components.aws.agent.test_cloud_controller import (
    ControllerCluster,
    master_document,
    require_controller_binary,
    run_controller,
)
from tests.support.agent.processes import eventually
from tests.support.api_server import ApiServer
from tests.support.aws.agent import world as worlds
from tests.support.aws.agent.fixtures import Machine
from tests.support.aws.agent.world import CLUSTER, ZONE, EmulatedAccount
from tests.support.rendering.fixtures import with_kubernetes

pytestmark = pytest.mark.timeout(240)

CLUSTER_TAG = {"Key": f"kubernetes.io/cluster/{CLUSTER}", "Value": "owned"}
SOURCES = ["192.0.2.0/24"]


@pytest.fixture(scope="module")
def balanced(machine: Machine, world: EmulatedAccount, api: ApiServer) -> Iterator[ControllerCluster]:
    """Yield a cluster with one worker and the load balancer add-on enabled."""
    require_controller_binary()
    create_public_subnet(world)
    world.allow(machine.role, worlds.policy_with("master", addOns={"loadBalancers": True}))
    off = worlds.without_add_ons(master_document(machine.cloud.instance().provider_id))
    on = with_kubernetes(off, load_balancers=True, workload_tags="Cost Center=Büro 42")
    apply_objects(api.kubectl, off)
    api.kubectl("create", "--filename=-", stdin=json.dumps(service("before")))
    apply_objects(api.kubectl, on)
    with run_controller(on, api, "balancing") as log:
        cluster = ControllerCluster(api, world, log)
        (worker,) = world.launch("workers")
        # The launch template of a worker group sets this tag.
        world.ask("ec2", "create_tags", Resources=[worker], Tags=[CLUSTER_TAG])
        cluster.register("worker", worker, world.interface(worker)["PrivateIpAddress"])
        ready = {"status": {"conditions": [{"type": "Ready", "status": "True"}]}}
        api.kubectl("patch", "node", "worker", "--subresource=status", f"--patch={json.dumps(ready)}")
        yield cluster
    apply_objects(api.kubectl, off)


def create_public_subnet(world: EmulatedAccount) -> None:
    """Create a public subnet."""
    (private,) = world.ask("ec2", "describe_subnets", SubnetIds=[world.subnet])["Subnets"]
    vpc = private["VpcId"]
    created = world.ask("ec2", "create_subnet", VpcId=vpc, CidrBlock="10.77.0.0/24", AvailabilityZone=ZONE)["Subnet"]
    gateway = world.ask("ec2", "create_internet_gateway")["InternetGateway"]["InternetGatewayId"]
    world.ask("ec2", "attach_internet_gateway", InternetGatewayId=gateway, VpcId=vpc)
    table = world.ask("ec2", "create_route_table", VpcId=vpc)["RouteTable"]["RouteTableId"]
    world.ask("ec2", "create_route", RouteTableId=table, DestinationCidrBlock="0.0.0.0/0", GatewayId=gateway)
    world.ask("ec2", "associate_route_table", RouteTableId=table, SubnetId=created["SubnetId"])


def service(name: str, **spec: Any) -> dict[str, Any]:
    spec = {"type": "LoadBalancer", "selector": {"app": "web"}, "ports": [{"port": 80, "targetPort": 8080}], **spec}
    return {"apiVersion": "v1", "kind": "Service", "metadata": {"name": name, "namespace": "default"}, "spec": spec}


def balancers(world: EmulatedAccount) -> list[dict[str, Any]]:
    found: list[dict[str, Any]] = world.ask("elbv2", "describe_load_balancers")["LoadBalancers"]
    return found


def wait_for_hostname(cluster: ControllerCluster, name: str) -> str:
    """Wait for the external hostname of a Service and return it."""

    def host() -> str:
        found = cluster.api.kubectl.get("service", name) or {}
        (at,) = found["status"]["loadBalancer"].get("ingress") or [{}]
        return str(at.get("hostname", ""))

    eventually(lambda: bool(host()), f"Service {name} has a hostname; see {cluster.log}")
    return host()


def test_load_balancer_is_created_and_deleted_with_its_service(
    balanced: ControllerCluster, world: EmulatedAccount
) -> None:
    # This Service stays. The controller updates its load balancer for the new Node in another thread, and would
    # create the load balancer again if the Service were deleted during that update.
    earlier = wait_for_hostname(balanced, "before")
    balanced.api.kubectl.apply([service("web", loadBalancerSourceRanges=SOURCES)])
    host = wait_for_hostname(balanced, "web")
    (created,) = [item for item in balancers(world) if item["DNSName"] == host]
    assert created["Type"] == "network"
    (zone,) = created["AvailabilityZones"]
    assert zone["SubnetId"] != world.subnet, "the load balancer must not be in the private subnet"
    arn = created["LoadBalancerArn"]
    tags = world.ask("elbv2", "describe_tags", ResourceArns=[arn])["TagDescriptions"][0]["Tags"]
    assert CLUSTER_TAG in tags
    assert {"Key": "Cost Center", "Value": "Büro 42"} in tags
    (group,) = world.ask("ec2", "describe_security_groups", GroupIds=created["SecurityGroups"])["SecurityGroups"]
    (web,) = [item for item in group["IpPermissions"] if item.get("FromPort") == 80]
    assert [item["CidrIp"] for item in web["IpRanges"]] == SOURCES
    (targets,) = world.ask("elbv2", "describe_target_groups", LoadBalancerArn=arn)["TargetGroups"]
    health = world.ask("elbv2", "describe_target_health", TargetGroupArn=targets["TargetGroupArn"])
    assert [item["Target"]["Id"] for item in health["TargetHealthDescriptions"]] == world.instances("workers")
    balanced.api.kubectl("delete", "service", "web")
    assert [item["DNSName"] for item in balancers(world)] == [earlier]
    groups = world.ask("ec2", "describe_security_groups")["SecurityGroups"]
    assert CLUSTER_TAG in group["Tags"]
    assert group["GroupId"] not in [item["GroupId"] for item in groups]
    assert "not authorized to perform" not in balanced.log.read_text()
    assert "is forbidden" not in balanced.log.read_text()


@pytest.mark.parametrize(
    ("spec", "annotations"),
    [({"type": "ClusterIP"}, {}), ({"loadBalancerClass": "example.com/own"}, {}), ({}, {"external": True})],
    ids=["no load balancer", "another class", "another type"],
)
def test_services_of_other_controllers_are_not_mutated(
    balanced: ControllerCluster, spec: dict[str, Any], annotations: dict[str, bool]
) -> None:
    wanted = service("other", **spec)
    given = {service_balancers.TYPE_ANNOTATION: "external"} if annotations else {}
    wanted["metadata"]["annotations"] = given
    create = ("create", "--dry-run=server", "--output=json", "--filename=-")
    created = json.loads(balanced.api.kubectl(*create, stdin=json.dumps(wanted)))
    assert created["metadata"].get("annotations", {}) == given
