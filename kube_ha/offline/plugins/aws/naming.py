"""Mock Route 53 resources: private zones, records and health checks."""

import secrets
from typing import Any, Final

from kube_ha.offline.plugins.aws.connection import Aws
from kube_ha.offline.plugins.aws.kind import Kind, Made, Properties, Request, by_id, names, pick, tag_list


def tag(aws: Aws, kind: str, identity: str, request: Request) -> None:
    aws("route53", "change_tags_for_resource", ResourceType=kind, ResourceId=identity, AddTags=tag_list(request.tags))


def make_zone(aws: Aws, request: Request) -> Made:
    inputs = request.inputs
    (vpc,) = inputs["vpcs"]
    created = aws(
        "route53",
        "create_hosted_zone",
        Name=inputs["name"],
        CallerReference=secrets.token_hex(8),
        HostedZoneConfig={"Comment": inputs["comment"], "PrivateZone": True},
        VPC={"VPCRegion": aws.region, "VPCId": vpc["vpcId"]},
    )
    resource_id = created["HostedZone"]["Id"].removeprefix("/hostedzone/")
    tag(aws, "hostedzone", resource_id, request)
    return Made(resource_id, {"zoneId": resource_id, "arn": f"arn:aws:route53:::hostedzone/{resource_id}"})


def record_set(given: Properties) -> dict[str, Any]:
    record: dict[str, Any] = {"Name": given["name"], "Type": given["type"]}
    if "failoverRoutingPolicies" in given:
        (policy,) = given["failoverRoutingPolicies"]
        record |= {"Failover": policy["type"], "SetIdentifier": given["setIdentifier"]}
    if "healthCheckId" in given:
        record["HealthCheckId"] = given["healthCheckId"]
    if "aliases" in given:
        (alias,) = given["aliases"]
        target = {
            "HostedZoneId": alias["zoneId"],
            "DNSName": alias["name"],
            "EvaluateTargetHealth": alias["evaluateTargetHealth"],
        }
        return {**record, "AliasTarget": target}
    return {**record, "TTL": given["ttl"], "ResourceRecords": [{"Value": value} for value in given["records"]]}


def change(aws: Aws, action: str, given: Properties) -> None:
    batch = {"Changes": [{"Action": action, "ResourceRecordSet": record_set(given)}]}
    aws("route53", "change_resource_record_sets", HostedZoneId=given["zoneId"], ChangeBatch=batch)


def make_record(aws: Aws, request: Request) -> Made:
    inputs = request.inputs
    change(aws, "CREATE", inputs)
    return Made(f"{inputs['zoneId']}_{inputs['name']}_{inputs['type']}", {"fqdn": inputs["name"]})


def change_record(aws: Aws, identity: str, before: Properties, request: Request) -> Properties:
    change(aws, "UPSERT", request.inputs)
    return {}


def make_check(aws: Aws, request: Request) -> Made:
    inputs = request.inputs
    config = {
        "Type": inputs["type"],
        "FullyQualifiedDomainName": inputs.get("fqdn"),
        "EnableSNI": inputs.get("enableSni"),
        **pick(inputs, "port resourcePath requestInterval failureThreshold insufficientDataHealthStatus"),
    }
    if "cloudwatchAlarmName" in inputs:
        config["AlarmIdentifier"] = {"Region": inputs["cloudwatchAlarmRegion"], "Name": inputs["cloudwatchAlarmName"]}
    created = aws(
        "route53",
        "create_health_check",
        CallerReference=secrets.token_hex(8),
        HealthCheckConfig={name: value for name, value in config.items() if value is not None},
    )["HealthCheck"]
    tag(aws, "healthcheck", created["Id"], request)
    return Made(created["Id"])


def find_record(aws: Aws, identity: str, state: Properties) -> Any:
    sets = aws("route53", "list_resource_record_sets", HostedZoneId=state["zoneId"])["ResourceRecordSets"]
    return [record for record in sets if record["Name"].rstrip(".") == state["name"]]


KINDS: Final = {
    "aws:route53/zone:Zone": Kind(
        inputs=names("name comment vpcs tags"),
        create=make_zone,
        find=by_id("route53", "get_hosted_zone", "Id"),
        delete=by_id("route53", "delete_hosted_zone", "Id"),
    ),
    "aws:route53/record:Record": Kind(
        inputs=names("zoneId name type ttl records aliases setIdentifier failoverRoutingPolicies healthCheckId"),
        replaces=names("zoneId name type setIdentifier"),
        create=make_record,
        update=change_record,
        find=find_record,
        delete=lambda aws, resource_id, state: change(aws, "DELETE", state),
    ),
    "aws:route53/healthCheck:HealthCheck": Kind(
        inputs=names("type fqdn port resourcePath enableSni requestInterval failureThreshold tags")
        | names("cloudwatchAlarmName cloudwatchAlarmRegion insufficientDataHealthStatus"),
        create=make_check,
        find=by_id("route53", "get_health_check", "HealthCheckId"),
        delete=by_id("route53", "delete_health_check", "HealthCheckId"),
    ),
}
