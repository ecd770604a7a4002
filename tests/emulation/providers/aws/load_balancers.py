"""Mock Elastic Load Balancing resources: load balancers, target groups and listeners."""

from typing import Any, Final

from tests.emulation.providers.aws.connection import Aws
from tests.emulation.providers.aws.kind import Created, Kind, Properties, Request, by_id, name_set, pick, tag_list

MIN_INTERVAL_SECONDS: Final = 5


def attributes(inputs: Properties, attribute_keys: dict[str, str]) -> list[dict[str, str]]:
    return [
        {"Key": key, "Value": str(inputs[name]).lower()}
        for name, key in attribute_keys.items()
        if inputs.get(name) is not None
    ]


BALANCER_ATTRIBUTES: Final = {
    "enableCrossZoneLoadBalancing": "load_balancing.cross_zone.enabled",
    "enableDeletionProtection": "deletion_protection.enabled",
    "idleTimeout": "idle_timeout.timeout_seconds",
    "dropInvalidHeaderFields": "routing.http.drop_invalid_header_fields.enabled",
}


def create_load_balancer(aws: Aws, request: Request) -> Created:
    inputs = request.inputs
    created = aws(
        "elbv2",
        "create_load_balancer",
        Type=inputs["loadBalancerType"],
        Scheme="internal" if inputs.get("internal") else "internet-facing",
        **pick(inputs, "name subnets securityGroups"),
        Tags=tag_list(request.tags),
    )["LoadBalancers"][0]
    arn = created["LoadBalancerArn"]
    update_load_balancer(aws, arn, {}, request)
    return Created(
        arn,
        {
            "arn": arn,
            "arnSuffix": arn.split(":loadbalancer/")[1],
            "dnsName": created["DNSName"],
            "zoneId": created["CanonicalHostedZoneId"],
        },
    )


def update_load_balancer(aws: Aws, resource_id: str, before: Properties, request: Request) -> Properties:
    pairs = attributes(request.inputs, BALANCER_ATTRIBUTES)
    aws("elbv2", "modify_load_balancer_attributes", LoadBalancerArn=resource_id, Attributes=pairs)
    return {}


TARGET_ATTRIBUTES: Final = {
    "deregistrationDelay": "deregistration_delay.timeout_seconds",
    "connectionTermination": "deregistration_delay.connection_termination.enabled",
    "preserveClientIp": "preserve_client_ip.enabled",
}


def health_check(inputs: Properties) -> dict[str, Any]:
    check = inputs["healthCheck"]
    if check["interval"] < MIN_INTERVAL_SECONDS or check["timeout"] > check["interval"]:
        raise ValueError(
            f"healthCheck: got interval {check['interval']}, timeout {check['timeout']}; expected an interval"
            f" of at least {MIN_INTERVAL_SECONDS} s and a timeout no longer than the interval"
        )
    return {
        "HealthCheckEnabled": check["enabled"],
        "HealthCheckProtocol": check["protocol"],
        "HealthCheckPort": check["port"],
        "HealthCheckPath": check["path"],
        "HealthCheckIntervalSeconds": check["interval"],
        "HealthCheckTimeoutSeconds": check["timeout"],
        "HealthyThresholdCount": check["healthyThreshold"],
        "UnhealthyThresholdCount": check["unhealthyThreshold"],
        "Matcher": {"HttpCode": check["matcher"]},
    }


def create_target_group(aws: Aws, request: Request) -> Created:
    inputs = request.inputs
    created = aws(
        "elbv2",
        "create_target_group",
        **pick(inputs, "name protocol port vpcId targetType"),
        **health_check(inputs),
        Tags=tag_list(request.tags),
    )["TargetGroups"][0]
    arn = created["TargetGroupArn"]
    aws("elbv2", "modify_target_group_attributes", TargetGroupArn=arn, Attributes=attributes(inputs, TARGET_ATTRIBUTES))
    return Created(arn, {"arn": arn, "arnSuffix": arn.rsplit(":", 1)[1]})


def update_target_group(aws: Aws, resource_id: str, before: Properties, request: Request) -> Properties:
    inputs = request.inputs
    aws("elbv2", "modify_target_group", TargetGroupArn=resource_id, **health_check(inputs))
    pairs = attributes(inputs, TARGET_ATTRIBUTES)
    aws("elbv2", "modify_target_group_attributes", TargetGroupArn=resource_id, Attributes=pairs)
    return {}


def create_listener(aws: Aws, request: Request) -> Created:
    inputs = request.inputs
    created = aws(
        "elbv2",
        "create_listener",
        **pick(inputs, "loadBalancerArn protocol port defaultActions sslPolicy"),
        **({"Certificates": [{"CertificateArn": inputs["certificateArn"]}]} if "certificateArn" in inputs else {}),
        Tags=tag_list(request.tags),
    )["Listeners"][0]
    return Created(created["ListenerArn"], {"arn": created["ListenerArn"]})


KINDS: Final = {
    "aws:lb/loadBalancer:LoadBalancer": Kind(
        inputs=name_set(
            "name loadBalancerType internal subnets securityGroups enableCrossZoneLoadBalancing"
            " enableDeletionProtection idleTimeout dropInvalidHeaderFields tags"
        ),
        name_property="name",
        replaces=name_set("name loadBalancerType internal subnets securityGroups"),
        create=create_load_balancer,
        update=update_load_balancer,
        find=by_id("elbv2", "describe_load_balancers", "LoadBalancerArns", "LoadBalancers"),
        delete=by_id("elbv2", "delete_load_balancer", "LoadBalancerArn"),
    ),
    "aws:lb/targetGroup:TargetGroup": Kind(
        inputs=name_set(
            "name protocol port vpcId targetType healthCheck deregistrationDelay connectionTermination"
            " preserveClientIp tags"
        ),
        name_property="name",
        replaces=name_set("name protocol port vpcId targetType"),
        create=create_target_group,
        update=update_target_group,
        find=by_id("elbv2", "describe_target_groups", "TargetGroupArns", "TargetGroups"),
        delete=by_id("elbv2", "delete_target_group", "TargetGroupArn"),
    ),
    "aws:lb/listener:Listener": Kind(
        inputs=name_set("loadBalancerArn protocol port defaultActions sslPolicy certificateArn tags"),
        create=create_listener,
        find=by_id("elbv2", "describe_listeners", "ListenerArns", "Listeners"),
        delete=by_id("elbv2", "delete_listener", "ListenerArn"),
    ),
}
