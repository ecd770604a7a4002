"""Platform definition for EC2 instances."""

from typing import Final

from kube_ha.node.base import scripts
from kube_ha.node.base.cloud import Cloud
from kube_ha.node.base.platform_spec import Platform

START_HOOK: Final = "wait-for-agent"
"""Name of the Auto Scaling lifecycle hook that keeps a new machine out of service until its agent has started."""
READY_HOOK: Final = "node-ready"
"""Name of the lifecycle hook that a Ready worker completes. `worker_drain.py` repeats it for all clouds."""
CHECKS_HOOK: Final = "application-checks"
"""Name of the lifecycle hook that keeps a new worker out of service until a control plane node admits it."""


def connect(bucket: str) -> Cloud:
    from kube_ha.node.clouds import aws

    return aws.connect(bucket)


PLATFORM: Final = Platform(
    connect=connect,
    fetch=(
        "AWS_DEFAULT_REGION=$(cloud-init query region)"
        ' aws s3 cp --only-show-errors --cli-connect-timeout 2 --cli-read-timeout 60 "s3://$BUCKET/$KEY" "$FILE"'
    ),
    worker_boot=scripts.beside(__file__),
    region=lambda zone: zone[:-1],
    # The smallest values that a network load balancer accepts.
    health_check=(5, 2),
    has_cloud_controller=True,
    replaces_workers=True,
    has_launch_hooks=True,
    remembers_ended_machines=True,
    expires_audit_logs=True,
    has_ebs=True,
    has_ecr=True,
    has_session_manager=True,
    has_pod_identity=True,
)
