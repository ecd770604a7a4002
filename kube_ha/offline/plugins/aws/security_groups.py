"""Mock EC2 security groups and their rules."""

from typing import Any, Final

from kube_ha.offline.plugins.aws.connection import Aws
from kube_ha.offline.plugins.aws.kind import Kind, Made, Properties, Request, by_id, names, tag_specification
from kube_ha.offline.plugins.aws.network import arn

ALL: Final = {"IpProtocol": "-1", "IpRanges": [{"CidrIp": "0.0.0.0/0"}]}
RULE: Final = names(
    "securityGroupId ipProtocol fromPort toPort description cidrIpv4 referencedSecurityGroupId prefixListId"
)
HIGHEST_PORT: Final = 65535


def make_group(aws: Aws, request: Request) -> Made:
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
    aws("ec2", "revoke_security_group_egress", GroupId=resource_id, IpPermissions=[ALL])
    for rule in inputs.get("ingress", []):
        ranges = [{"CidrIp": cidr, "Description": rule.get("description", "")} for cidr in rule["cidrBlocks"]]
        permission = permissions(rule["protocol"], rule["fromPort"], rule["toPort"], {"IpRanges": ranges})
        aws("ec2", "authorize_security_group_ingress", GroupId=resource_id, IpPermissions=permission)
    return Made(resource_id, {"arn": arn(aws, f"security-group/{resource_id}")})


def adopt_default(aws: Aws, request: Request) -> Made:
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
    return Made(resource_id, {"arn": arn(aws, f"security-group/{resource_id}")})


def permissions(protocol: str, first: int | None, last: int | None, peer: Properties) -> list[dict[str, Any]]:
    if protocol in {"tcp", "udp"} and not (
        first is not None and last is not None and 0 <= first <= last <= HIGHEST_PORT
    ):
        raise ValueError(
            f"fromPort, toPort: got {first}, {last}; expected ports from 0 to {HIGHEST_PORT}, with the lower port first"
        )
    ports = {} if first is None else {"FromPort": first, "ToPort": last}
    return [{"IpProtocol": protocol, **ports, **peer}]


def peer_of(given: Properties) -> Properties:
    description = {"Description": given.get("description", "")}
    if "cidrIpv4" in given:
        return {"IpRanges": [{"CidrIp": given["cidrIpv4"], **description}]}
    if "referencedSecurityGroupId" in given:
        return {"UserIdGroupPairs": [{"GroupId": given["referencedSecurityGroupId"], **description}]}
    return {"PrefixListIds": [{"PrefixListId": given["prefixListId"], **description}]}


def rule(direction: str) -> Kind:

    def create(aws: Aws, request: Request) -> Made:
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
        return Made(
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
        inputs=names("name description vpcId ingress tags"),
        named="name",
        create=make_group,
        find=find_group,
        delete=by_id("ec2", "delete_security_group", "GroupId"),
    ),
    "aws:ec2/defaultSecurityGroup:DefaultSecurityGroup": Kind(
        inputs=names("vpcId tags"), create=adopt_default, find=find_group
    ),
    "aws:vpc/securityGroupIngressRule:SecurityGroupIngressRule": rule("ingress"),
    "aws:vpc/securityGroupEgressRule:SecurityGroupEgressRule": rule("egress"),
}
