"""A second way to the API on AWS: an Application Load Balancer, which ends TLS with the team's own certificate.

Client certificates end there too, so it is for people and pipelines with tokens; the administrator and the cluster's
own machines take the other way. It asks and reaches every API server itself: an Nginx in each zone between them would
be one more thing that can fail.
"""

from dataclasses import dataclass
from typing import Final

import pulumi
from pulumi_aws import lb

from kube_ha.components.aws.self_managed.load_balancer import DEREGISTRATION_SECONDS, LoadBalancerArgs, health_check
from kube_ha.load_balancers.front import IDLE_SECONDS
from kube_ha.node.health import API_PORT

PORT: Final = 443
TLS: Final = "ELBSecurityPolicy-TLS13-1-2-2021-06"
"""1.2 and 1.3."""


@dataclass(frozen=True, kw_only=True)
class ApplicationLoadBalancerArgs(LoadBalancerArgs):
    """Its inputs."""

    certificate_arn: str


class ApplicationLoadBalancer(pulumi.ComponentResource):
    """Sends HTTPS requests to the masters whose /readyz says yes."""

    dns_name: pulumi.Output[str]
    target_group_arn: pulumi.Output[str]

    def __init__(
        self, name: str, args: ApplicationLoadBalancerArgs, opts: pulumi.ResourceOptions | None = None
    ) -> None:
        super().__init__("kube-ha:aws:ApplicationLoadBalancer", name, None, opts)
        # AWS takes 32 characters, of which a name of Pulumi's own would take eight more.
        child = pulumi.ResourceOptions(parent=self, delete_before_replace=True)
        balancer = lb.LoadBalancer(
            name,
            name=name,
            load_balancer_type="application",
            internal=not args.public,
            subnets=args.subnets,
            security_groups=[args.security_group],
            idle_timeout=IDLE_SECONDS,
            drop_invalid_header_fields=True,
            enable_deletion_protection=True,
            opts=pulumi.ResourceOptions.merge(child, pulumi.ResourceOptions(depends_on=args.needs)),
        )
        targets = lb.TargetGroup(
            name,
            name=name,
            vpc_id=args.vpc_id,
            target_type="instance",
            port=API_PORT,
            protocol="HTTPS",
            deregistration_delay=DEREGISTRATION_SECONDS,
            health_check=health_check(asks_agents=args.asks_agents),
            opts=child,
        )
        lb.Listener(
            name,
            load_balancer_arn=balancer.arn,
            port=PORT,
            protocol="HTTPS",
            ssl_policy=TLS,
            certificate_arn=args.certificate_arn,
            default_actions=[lb.ListenerDefaultActionArgs(type="forward", target_group_arn=targets.arn)],
            opts=pulumi.ResourceOptions(parent=balancer),
        )
        self.dns_name, self.target_group_arn = balancer.dns_name, targets.arn
        self.register_outputs({"dnsName": self.dns_name, "targetGroupArn": self.target_group_arn})
