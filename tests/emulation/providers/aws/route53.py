"""Mock Route 53 resources: private zones, records and health checks."""

import secrets
from typing import Any, Final

from tests.emulation.providers.aws.connection import Aws
from tests.emulation.providers.aws.kind import Created, Kind, Properties, Request, by_id, name_set, pick, tag_list


def add_tags(aws: Aws, kind: str, resource_id: str, request: Request) -> None:
    aws(
        "route53", "change_tags_for_resource", ResourceType=kind, ResourceId=resource_id, AddTags=tag_list(request.tags)
    )


def create_zone(aws: Aws, request: Request) -> Created:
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
    add_tags(aws, "hostedzone", resource_id, request)
    return Created(resource_id, {"zoneId": resource_id, "arn": f"arn:aws:route53:::hostedzone/{resource_id}"})


def record_set(inputs: Properties) -> dict[str, Any]:
    record: dict[str, Any] = {"Name": inputs["name"], "Type": inputs["type"]}
    if "failoverRoutingPolicies" in inputs:
        (policy,) = inputs["failoverRoutingPolicies"]
        record |= {"Failover": policy["type"], "SetIdentifier": inputs["setIdentifier"]}
    if "healthCheckId" in inputs:
        record["HealthCheckId"] = inputs["healthCheckId"]
    if "aliases" in inputs:
        (alias,) = inputs["aliases"]
        target = {
            "HostedZoneId": alias["zoneId"],
            "DNSName": alias["name"],
            "EvaluateTargetHealth": alias["evaluateTargetHealth"],
        }
        return {**record, "AliasTarget": target}
    return {**record, "TTL": inputs["ttl"], "ResourceRecords": [{"Value": value} for value in inputs["records"]]}


def change_record_set(aws: Aws, action: str, inputs: Properties) -> None:
    batch = {"Changes": [{"Action": action, "ResourceRecordSet": record_set(inputs)}]}
    aws("route53", "change_resource_record_sets", HostedZoneId=inputs["zoneId"], ChangeBatch=batch)


def create_record(aws: Aws, request: Request) -> Created:
    inputs = request.inputs
    change_record_set(aws, "CREATE", inputs)
    return Created(f"{inputs['zoneId']}_{inputs['name']}_{inputs['type']}", {"fqdn": inputs["name"]})


def update_record(aws: Aws, resource_id: str, before: Properties, request: Request) -> Properties:
    change_record_set(aws, "UPSERT", request.inputs)
    return {}


def create_health_check(aws: Aws, request: Request) -> Created:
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
    add_tags(aws, "healthcheck", created["Id"], request)
    return Created(created["Id"], {"arn": f"arn:aws:route53:::healthcheck/{created['Id']}"})


def find_record(aws: Aws, resource_id: str, state: Properties) -> Any:
    sets = aws("route53", "list_resource_record_sets", HostedZoneId=state["zoneId"])["ResourceRecordSets"]
    return [record for record in sets if record["Name"].rstrip(".") == state["name"]]


KINDS: Final = {
    "aws:route53/zone:Zone": Kind(
        inputs=name_set("name comment vpcs tags"),
        create=create_zone,
        find=by_id("route53", "get_hosted_zone", "Id"),
        delete=by_id("route53", "delete_hosted_zone", "Id"),
    ),
    "aws:route53/record:Record": Kind(
        inputs=name_set("zoneId name type ttl records aliases setIdentifier failoverRoutingPolicies healthCheckId"),
        replaces=name_set("zoneId name type setIdentifier"),
        create=create_record,
        update=update_record,
        find=find_record,
        delete=lambda aws, resource_id, state: change_record_set(aws, "DELETE", state),
    ),
    "aws:route53/healthCheck:HealthCheck": Kind(
        inputs=name_set("type fqdn port resourcePath enableSni requestInterval failureThreshold tags")
        | name_set("cloudwatchAlarmName cloudwatchAlarmRegion insufficientDataHealthStatus"),
        create=create_health_check,
        find=by_id("route53", "get_health_check", "HealthCheckId"),
        delete=by_id("route53", "delete_health_check", "HealthCheckId"),
    ),
}
