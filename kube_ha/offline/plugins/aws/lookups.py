"""A running program's lookups in AWS."""

from collections.abc import Callable
from typing import Final

from kube_ha.offline.plugins.aws.connection import Aws
from kube_ha.offline.plugins.aws.kind import Properties

PUBLIC_IMAGES: Final = "/aws/service/debian/release/"
"""Debian's public parameters, which the emulator lacks."""
STANDING_FOR_IT: Final = "/aws/service/ami-amazon-linux-latest/al2023-ami-kernel-default-x86_64"
"""A public parameter that the emulator has."""


def instance_type(aws: Aws, given: Properties) -> Properties:
    name = given["instanceType"]
    (found,) = aws("ec2", "describe_instance_types", InstanceTypes=[name])["InstanceTypes"]
    return {
        "instanceType": name,
        "memorySize": found["MemoryInfo"]["SizeInMiB"],
        "supportedArchitectures": found["ProcessorInfo"]["SupportedArchitectures"],
    }


def type_offerings(aws: Aws, given: Properties) -> Properties:
    """Which machine types there are where; each place of each list is of the same offer."""
    filters = [{"Name": one["name"], "Values": one["values"]} for one in given.get("filters") or []]
    asked = aws("ec2", "describe_instance_type_offerings", LocationType=given.get("locationType"), Filters=filters)
    found = asked["InstanceTypeOfferings"]
    return {
        "instanceTypes": [one["InstanceType"] for one in found],
        "locations": [one["Location"] for one in found],
        "locationTypes": [one["LocationType"] for one in found],
    }


def parameter(aws: Aws, given: Properties) -> Properties:
    name = given["name"]
    asked = STANDING_FOR_IT if name.startswith(PUBLIC_IMAGES) else name
    found = aws("ssm", "get_parameter", Name=asked)["Parameter"]
    return {"name": name, "value": found["Value"], "type": found["Type"]}


def vpc(aws: Aws, given: Properties) -> Properties:
    (found,) = aws("ec2", "describe_vpcs", VpcIds=[given["id"]])["Vpcs"]
    return {"id": found["VpcId"], "cidrBlock": found["CidrBlock"]}


def subnet(aws: Aws, given: Properties) -> Properties:
    (found,) = aws("ec2", "describe_subnets", SubnetIds=[given["id"]])["Subnets"]
    return {
        "id": found["SubnetId"],
        "vpcId": found["VpcId"],
        "availabilityZone": found["AvailabilityZone"],
        "cidrBlock": found["CidrBlock"],
        "availableIpAddressCount": found["AvailableIpAddressCount"],
    }


def route_table(aws: Aws, given: Properties) -> Properties:
    associated = [{"Name": "association.subnet-id", "Values": [given["subnetId"]]}]
    tables = aws("ec2", "describe_route_tables", Filters=associated)["RouteTables"]
    if len(tables) != 1:
        raise ValueError(f"{given['subnetId']}: query returned {len(tables)} route tables")
    identity = tables[0]["RouteTableId"]
    arn = f"arn:aws:ec2:{aws.region}:{aws.account}:route-table/{identity}"
    return {"routeTableId": identity, "arn": arn, "subnetId": given["subnetId"]}


def caller(aws: Aws, given: Properties) -> Properties:
    who = aws("sts", "get_caller_identity")
    return {"accountId": who["Account"], "arn": who["Arn"], "userId": who["UserId"]}


def node_group(aws: Aws, given: Properties) -> Properties:
    names = {"clusterName": given["clusterName"], "nodegroupName": given["nodeGroupName"]}
    found = aws("eks", "describe_nodegroup", **names)["nodegroup"]
    return {"labels": found.get("labels") or {}, "scalingConfigs": [found["scalingConfig"]]}


def add_on_version(aws: Aws, given: Properties) -> Properties:
    """The emulator knows no add-ons: one that is named after its Kubernetes, as kube-proxy's are."""
    kubernetes = given["kubernetesVersion"]
    aws.check("eks", "describe_addon_versions", addonName=given["addonName"], kubernetesVersion=kubernetes)
    return {"version": f"v{kubernetes}.0-eksbuild.1"}


LOOKUPS: Final[dict[str, Callable[[Aws, Properties], Properties]]] = {
    "aws:ec2/getInstanceType:getInstanceType": instance_type,
    "aws:ec2/getInstanceTypeOfferings:getInstanceTypeOfferings": type_offerings,
    "aws:ec2/getRouteTable:getRouteTable": route_table,
    "aws:ec2/getSubnet:getSubnet": subnet,
    "aws:ec2/getVpc:getVpc": vpc,
    "aws:eks/getAddonVersion:getAddonVersion": add_on_version,
    "aws:eks/getClusters:getClusters": lambda aws, given: {"names": aws("eks", "list_clusters")["clusters"]},
    "aws:eks/getNodeGroup:getNodeGroup": node_group,
    "aws:eks/getNodeGroups:getNodeGroups": lambda aws, given: {
        "names": aws("eks", "list_nodegroups", clusterName=given["clusterName"])["nodegroups"]
    },
    "aws:index/getCallerIdentity:getCallerIdentity": caller,
    "aws:index/getPartition:getPartition": lambda aws, given: {"partition": "aws", "dnsSuffix": "amazonaws.com"},
    "aws:ssm/getParameter:getParameter": parameter,
}
