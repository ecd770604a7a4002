"""Mock EC2 security groups and their rules."""

from typing import Any, Final

from tests.emulation.providers.aws.connection import Aws
from tests.emulation.providers.aws.kind import Created, Kind, Properties, Request, by_id, name_set, tag_specification
from tests.emulation.providers.aws.network import arn

ALL_TRAFFIC: Final = {"IpProtocol": "-1", "IpRanges": [{"CidrIp": "0.0.0.0/0"}]}
RULE: Final = name_set(
    "securityGroupId ipProtocol fromPort toPort description cidrIpv4 referencedSecurityGroupId prefixListId"
)
HIGHEST_PORT: Final = 65535


def create_group(aws: Aws, request: Request) -> Created:
    inputs = request.inputs
    resource_id = aws(
        "ec2",
        "create_security_group",
        GroupName=inputs["name"],
        Description=inputs["description"],
        VpcId=inputs["vpcId"],
        TagSpecifications=tag_specification("security-group", request.tags),
    )["GroupId"]
    # AWS gives a new group a rule that allows all egress. The official provider removes that rule.
    aws("ec2", "revoke_security_group_egress", GroupId=resource_id, IpPermissions=[ALL_TRAFFIC])
    for rule in inputs.get("ingress", []):
        ranges = [{"CidrIp": cidr, "Description": rule.get("description", "")} for cidr in rule["cidrBlocks"]]
        permission = permissions(rule["protocol"], rule["fromPort"], rule["toPort"], {"IpRanges": ranges})
        aws("ec2", "authorize_security_group_ingress", GroupId=resource_id, IpPermissions=permission)
    return Created(resource_id, {"arn": arn(aws, f"security-group/{resource_id}")})


def adopt_default(aws: Aws, request: Request) -> Created:
    """Remove all rules from the VPC's default security group, which cannot be created or deleted."""
    filters = [
        {"Name": "vpc-id", "Values": [request.inputs["vpcId"]]},
        {"Name": "group-name", "Values": ["default"]},
    ]
    (group,) = aws("ec2", "describe_security_groups", Filters=filters)["SecurityGroups"]
    resource_id = group["GroupId"]
    if group["IpPermissions"]:
        aws("ec2", "revoke_security_group_ingress", GroupId=resource_id, IpPermissions=group["IpPermissions"])
    if group["IpPermissionsEgress"]:
        aws("ec2", "revoke_security_group_egress", GroupId=resource_id, IpPermissions=group["IpPermissionsEgress"])
    return Created(resource_id, {"arn": arn(aws, f"security-group/{resource_id}")})


def permissions(protocol: str, from_port: int | None, to_port: int | None, peer: Properties) -> list[dict[str, Any]]:
    if protocol in {"tcp", "udp"} and not (
        from_port is not None and to_port is not None and 0 <= from_port <= to_port <= HIGHEST_PORT
    ):
        raise ValueError(
            f"fromPort, toPort: got {from_port}, {to_port}; expected ports from 0 to {HIGHEST_PORT}, with the"
            " lower port first"
        )
    ports = {} if from_port is None else {"FromPort": from_port, "ToPort": to_port}
    return [{"IpProtocol": protocol, **ports, **peer}]


def peer_of(inputs: Properties) -> Properties:
    description = {"Description": inputs.get("description", "")}
    if "cidrIpv4" in inputs:
        return {"IpRanges": [{"CidrIp": inputs["cidrIpv4"], **description}]}
    if "referencedSecurityGroupId" in inputs:
        return {"UserIdGroupPairs": [{"GroupId": inputs["referencedSecurityGroupId"], **description}]}
    return {"PrefixListIds": [{"PrefixListId": inputs["prefixListId"], **description}]}


def rule(direction: str) -> Kind:

    def create(aws: Aws, request: Request) -> Created:
        inputs = request.inputs
        response = aws(
            "ec2",
            f"authorize_security_group_{direction}",
            GroupId=inputs["securityGroupId"],
            IpPermissions=permissions(
                inputs["ipProtocol"], inputs.get("fromPort"), inputs.get("toPort"), peer_of(inputs)
            ),
            TagSpecifications=tag_specification("security-group-rule", request.tags),
        )
        resource_id = response["SecurityGroupRules"][0]["SecurityGroupRuleId"]
        return Created(
            resource_id, {"arn": arn(aws, f"security-group-rule/{resource_id}"), "securityGroupRuleId": resource_id}
        )

    def delete(aws: Aws, resource_id: str, state: Properties) -> None:
        aws(
            "ec2",
            f"revoke_security_group_{direction}",
            GroupId=state["securityGroupId"],
            SecurityGroupRuleIds=[resource_id],
        )

    return Kind(
        inputs=RULE | {"tags"},
        create=create,
        find=by_id("ec2", "describe_security_group_rules", "SecurityGroupRuleIds", "SecurityGroupRules"),
        delete=delete,
    )


find_group = by_id("ec2", "describe_security_groups", "GroupIds", "SecurityGroups")


KINDS: Final = {
    "aws:ec2/securityGroup:SecurityGroup": Kind(
        inputs=name_set("name description vpcId ingress tags"),
        name_property="name",
        create=create_group,
        find=find_group,
        delete=by_id("ec2", "delete_security_group", "GroupId"),
    ),
    "aws:ec2/defaultSecurityGroup:DefaultSecurityGroup": Kind(
        inputs=name_set("vpcId tags"), create=adopt_default, find=find_group
    ),
    "aws:vpc/securityGroupIngressRule:SecurityGroupIngressRule": rule("ingress"),
    "aws:vpc/securityGroupEgressRule:SecurityGroupEgressRule": rule("egress"),
}
