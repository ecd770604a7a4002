"""Open Session Manager for a stack, and describe the health of its load balancer's targets."""

from typing import Final

from kube_ha.cli.base.engine import Engine
from kube_ha.cli.clouds.aws import session
from kube_ha.operations.clouds.aws import plugin
from kube_ha.operations.clouds.aws.forwarding import (
    SessionManager,
)
from kube_ha.operations.clouds.aws.session import explain_errors

TARGETS: Final = "aws:lb/targetGroup:TargetGroup"


def for_stack(engine: Engine, host: str, port: int) -> SessionManager:
    return SessionManager(session.for_stack(engine), engine.cluster, plugin.require(), (host, port))


def describe_target_health(engine: Engine) -> str:
    groups = [entry["outputs"]["arn"] for entry in engine.resources() if entry["type"] == TARGETS]
    if not groups:
        return ""
    aws = session.for_stack(engine)
    with explain_errors(aws.profile):
        targets = aws.client("elbv2").describe_target_health(TargetGroupArn=groups[0])["TargetHealthDescriptions"]
    ready = sum(entry["TargetHealth"]["State"] == "healthy" for entry in targets)
    return f"the load balancer reports {ready} of {len(targets)} control plane nodes as healthy; "
