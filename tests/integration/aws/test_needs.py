"""What is said of quotas and costs before anything is made is what the stacks then register."""

from collections import Counter
from collections.abc import Sequence

import pytest

from kube_ha.components.aws import needs
from kube_ha.components.aws.needs import Requirements
from tests.support.aws.stacks import NAMES, built, register
from tests.support.program.recorder import Registration
from tests.support.program.stacks import settings_of, workers

EKS = ("dev-eks", "small-eks", "prod-eks")


def registered(registrations: Sequence[Registration]) -> Requirements:
    """Counted in what a stack registers. A group and its template have the same parent."""

    def of(kind: str) -> list[Registration]:
        return [one for one in registrations if one.type.startswith("aws:") and one.type.endswith(f":{kind}")]

    templates = {one.parent: one for one in of("LaunchTemplate")}
    machines: Counter[str] = Counter()
    spot: Counter[str] = Counter()
    disk = sum(volume.inputs["size"] for volume in of("Volume"))
    for group in (*of("Group"), *of("NodeGroup")):
        template = templates[group.parent].inputs
        scaling = group.inputs.get("scalingConfig") or group.inputs
        count = int(scaling["desiredSize"] if "desiredSize" in scaling else scaling["minSize"])
        if mixed := group.inputs.get("mixedInstancesPolicy"):
            kind = mixed["launchTemplate"]["overrides"][0]["instanceType"]
            taken_back = mixed["instancesDistribution"]["onDemandPercentageAboveBaseCapacity"] == 0
        else:
            kind = template.get("instanceType") or group.inputs["instanceTypes"][0]
            taken_back = group.inputs.get("capacityType") == "SPOT"
        (spot if taken_back else machines)[kind] += count
        disk += count * template["blockDeviceMappings"][0]["ebs"]["volumeSize"]
    endpoints = [one.inputs for one in of("VpcEndpoint")]
    clusters = [one.inputs for one in of("Cluster")]
    gateways = of("NatGateway")
    assert len(of("Eip")) == len(gateways) == len({one.inputs["subnetId"] for one in gateways})
    assert len(of("Key")) == 1
    return Requirements(
        machines=machines,
        spot=spot,
        zones=tuple(sorted({one.inputs["availabilityZone"] for one in of("Subnet")})),
        networks=len(of("Vpc")),
        gateways=len(gateways),
        endpoints=sum(len(one["subnetIds"]) for one in endpoints if one["vpcEndpointType"] == "Interface"),
        balancers=len(of("LoadBalancer")),
        public_zones=sum(len(one.inputs["subnets"]) for one in of("LoadBalancer") if not one.inputs["internal"]),
        disk_gib=disk,
        secrets=len(of("Secret")),
        managed=clusters[0]["controlPlaneScalingConfig"]["tier"] if clusters else None,
    )


@pytest.mark.parametrize("stack", [*NAMES, *EKS])
def test_a_stack_takes_what_it_says_that_it_needs(stack: str) -> None:
    assert needs.requirements(settings_of(stack)) == registered(built(stack))


def test_groups_of_workers_on_eks_are_counted_at_their_smallest_and_their_largest() -> None:
    settings = settings_of("prod-eks", **workers("eu-west-1b", "m7i.2xlarge", "m7a.2xlarge"))
    assert needs.requirements(settings) == registered(register("prod-eks", settings))
    assert (needs.requirements(settings).machines, needs.requirements(settings).spot) == (
        {"m7a.large": 6},
        {"m7i.2xlarge": 1},
    )
    grown = needs.requirements(settings, at_max_size=True)
    assert (grown.machines, grown.spot, grown.disk_gib) == ({"m7a.large": 6}, {"m7i.2xlarge": 10}, 16 * 50)


def test_a_public_endpoint_takes_a_second_balancer() -> None:
    settings = settings_of("small-aws", loadBalancer={"public": True, "cidrs": ["203.0.113.0/24"]})
    assert needs.requirements(settings) == registered(register("small-aws", settings))


def test_groups_of_workers_beside_a_control_plane_of_our_own_are_counted_alike() -> None:
    batch = {"name": "batch", "types": ["m7i.2xlarge", "m7a.2xlarge"], "min": 1, "max": 10, "spot": True}
    settings = settings_of("dev-aws", workers=[{"name": "general", "count": 2}, batch])
    found, grown = needs.requirements(settings), needs.requirements(settings, at_max_size=True)
    assert found == registered(register("dev-aws", settings))
    assert (found.machines["t3a.large"], found.spot) == (2, {"m7i.2xlarge": 1})
    assert (grown.machines["t3a.large"], grown.spot) == (2, {"m7i.2xlarge": 10})
