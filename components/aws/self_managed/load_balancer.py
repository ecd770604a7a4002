"""The load balancer of a control plane on AWS: a network load balancer in front of the masters."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

import pulumi
from pulumi_aws import lb

from kube_ha.node.health import AGENT_PORT, API_PORT, LOAD_BALANCER, READINESS_PATH

DEREGISTRATION_SECONDS: Final = 30
"""How long a master that leaves keeps the connections it has; then they are ended."""


@dataclass(frozen=True, kw_only=True)
class LoadBalancerArgs:
    """The inputs of a load balancer."""

    vpc_id: pulumi.Input[str]
    subnets: Sequence[pulumi.Input[str]]
    """One per zone."""
    security_group: pulumi.Input[str]
    public: bool
    """Whether it has public addresses; who may reach them is the security group's affair. Machines and pods never take
    this way: inside the VPC its name leads outside."""
    asks_agents: bool = False
    """Whether masters' agents are asked, who know of the user's own probe as well, and not their API servers."""
    needs: Sequence[pulumi.Resource] = ()
    """The resources needed before it takes its addresses."""


class LoadBalancer(pulumi.ComponentResource):
    """Sends TCP 6443 to the masters whose /readyz says yes."""

    dns_name: pulumi.Output[str]
    zone_id: pulumi.Output[str]
    """Hosted zone of `dns_name`, for alias records."""
    target_group_arn: pulumi.Output[str]
    dimensions: pulumi.Output[dict[str, str]]
    """Of its target group's metrics."""

    def __init__(self, name: str, args: LoadBalancerArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        super().__init__("kube-ha:aws:LoadBalancer", name, None, opts)
        child = pulumi.ResourceOptions(parent=self, delete_before_replace=args.public)
        # AWS takes 32 characters, of which a name of Pulumi's own would take eight more.
        called = name if args.public else None
        balancer = lb.LoadBalancer(
            name,
            name=called,
            load_balancer_type="network",
            internal=not args.public,
            subnets=args.subnets,
            security_groups=[args.security_group],
            # Without it a zone whose only master is down answers nobody who asks in that zone.
            enable_cross_zone_load_balancing=True,
            enable_deletion_protection=True,
            opts=pulumi.ResourceOptions.merge(child, pulumi.ResourceOptions(depends_on=args.needs)),
        )
        self.arn = balancer.arn
        targets = lb.TargetGroup(
            name,
            name=called,
            vpc_id=args.vpc_id,
            target_type="instance",
            port=API_PORT,
            protocol="TCP",
            # A master that reaches itself through the balancer would see its own address come from outside.
            preserve_client_ip="false",
            deregistration_delay=DEREGISTRATION_SECONDS,
            connection_termination=True,
            health_check=health_check(asks_agents=args.asks_agents),
            opts=child,
        )
        lb.Listener(
            name,
            load_balancer_arn=balancer.arn,
            port=API_PORT,
            protocol="TCP",
            default_actions=[lb.ListenerDefaultActionArgs(type="forward", target_group_arn=targets.arn)],
            opts=pulumi.ResourceOptions(parent=balancer),
        )
        self.dns_name = balancer.dns_name
        self.zone_id = balancer.zone_id
        self.target_group_arn = targets.arn
        self.dimensions = pulumi.Output.all(balancer.arn_suffix, targets.arn_suffix).apply(
            lambda suffixes: {"LoadBalancer": suffixes[0], "TargetGroup": suffixes[1]}
        )
        self.register_outputs({"dnsName": self.dns_name, "targetGroupArn": self.target_group_arn})


def health_check(*, asks_agents: bool) -> lb.TargetGroupHealthCheckArgs:
    """How masters are asked whether they serve."""
    check = LOAD_BALANCER["aws"]
    return lb.TargetGroupHealthCheckArgs(
        enabled=True,
        protocol="HTTP" if asks_agents else "HTTPS",
        path=READINESS_PATH,
        port=str(AGENT_PORT if asks_agents else API_PORT),
        matcher="200",
        interval=int(check.interval_seconds),
        # AWS refuses one that is not below the interval.
        timeout=int(check.interval_seconds) - 1,
        healthy_threshold=check.threshold,
        unhealthy_threshold=check.threshold,
    )
