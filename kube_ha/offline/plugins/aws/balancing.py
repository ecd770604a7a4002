"""Mock Elastic Load Balancing resources: load balancers, target groups and listeners."""

from typing import Any, Final

from kube_ha.offline.plugins.aws.connection import Aws
from kube_ha.offline.plugins.aws.kind import Kind, Made, Properties, Request, by_id, names, pick, tag_list

LEAST_INTERVAL: Final = 5


def attributes(given: Properties, spelling: dict[str, str]) -> list[dict[str, str]]:
    return [
        {"Key": key, "Value": str(given[name]).lower()} for name, key in spelling.items() if given.get(name) is not None
    ]


BALANCER_ATTRIBUTES: Final = {
    "enableCrossZoneLoadBalancing": "load_balancing.cross_zone.enabled",
    "enableDeletionProtection": "deletion_protection.enabled",
    "idleTimeout": "idle_timeout.timeout_seconds",
    "dropInvalidHeaderFields": "routing.http.drop_invalid_header_fields.enabled",
}


def make_balancer(aws: Aws, request: Request) -> Made:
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
    change_balancer(aws, arn, {}, request)
    return Made(
        arn,
        {
            "arn": arn,
            "arnSuffix": arn.split(":loadbalancer/")[1],
            "dnsName": created["DNSName"],
            "zoneId": created["CanonicalHostedZoneId"],
        },
    )


def change_balancer(aws: Aws, identity: str, before: Properties, request: Request) -> Properties:
    pairs = attributes(request.inputs, BALANCER_ATTRIBUTES)
    aws("elbv2", "modify_load_balancer_attributes", LoadBalancerArn=identity, Attributes=pairs)
    return {}


TARGET_ATTRIBUTES: Final = {
    "deregistrationDelay": "deregistration_delay.timeout_seconds",
    "connectionTermination": "deregistration_delay.connection_termination.enabled",
    "preserveClientIp": "preserve_client_ip.enabled",
}


def health_check(given: Properties) -> dict[str, Any]:
    check = given["healthCheck"]
    if check["interval"] < LEAST_INTERVAL or check["timeout"] > check["interval"]:
        raise ValueError(
            f"healthCheck: got interval {check['interval']}, timeout {check['timeout']}; expected an interval"
            f" of at least {LEAST_INTERVAL} s and a timeout no longer than the interval"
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


def make_targets(aws: Aws, request: Request) -> Made:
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
    return Made(arn, {"arn": arn, "arnSuffix": arn.rsplit(":", 1)[1]})


def change_targets(aws: Aws, identity: str, before: Properties, request: Request) -> Properties:
    inputs = request.inputs
    aws("elbv2", "modify_target_group", TargetGroupArn=identity, **health_check(inputs))
    pairs = attributes(inputs, TARGET_ATTRIBUTES)
    aws("elbv2", "modify_target_group_attributes", TargetGroupArn=identity, Attributes=pairs)
    return {}


def make_listener(aws: Aws, request: Request) -> Made:
    inputs = request.inputs
    created = aws(
        "elbv2",
        "create_listener",
        **pick(inputs, "loadBalancerArn protocol port defaultActions sslPolicy"),
        **({"Certificates": [{"CertificateArn": inputs["certificateArn"]}]} if "certificateArn" in inputs else {}),
        Tags=tag_list(request.tags),
    )["Listeners"][0]
    return Made(created["ListenerArn"], {"arn": created["ListenerArn"]})


KINDS: Final = {
    "aws:lb/loadBalancer:LoadBalancer": Kind(
        inputs=names(
            "name loadBalancerType internal subnets securityGroups enableCrossZoneLoadBalancing"
            " enableDeletionProtection idleTimeout dropInvalidHeaderFields tags"
        ),
        named="name",
        replaces=names("name loadBalancerType internal subnets securityGroups tags"),
        create=make_balancer,
        update=change_balancer,
        find=by_id("elbv2", "describe_load_balancers", "LoadBalancerArns", "LoadBalancers"),
        delete=by_id("elbv2", "delete_load_balancer", "LoadBalancerArn"),
    ),
    "aws:lb/targetGroup:TargetGroup": Kind(
        inputs=names(
            "name protocol port vpcId targetType healthCheck deregistrationDelay connectionTermination"
            " preserveClientIp tags"
        ),
        named="name",
        replaces=names("name protocol port vpcId targetType tags"),
        create=make_targets,
        update=change_targets,
        find=by_id("elbv2", "describe_target_groups", "TargetGroupArns", "TargetGroups"),
        delete=by_id("elbv2", "delete_target_group", "TargetGroupArn"),
    ),
    "aws:lb/listener:Listener": Kind(
        inputs=names("loadBalancerArn protocol port defaultActions sslPolicy certificateArn tags"),
        create=make_listener,
        find=by_id("elbv2", "describe_listeners", "ListenerArns", "Listeners"),
        delete=by_id("elbv2", "delete_listener", "ListenerArn"),
    ),
}
