"""All load balancers in front of a stack's control plane nodes."""

from dataclasses import dataclass

import pulumi

from kube_ha.components.aws.existing_network import ExistingNetwork
from kube_ha.components.aws.network import Network
from kube_ha.components.aws.self_managed.application_load_balancer import (
    ApplicationLoadBalancer,
    ApplicationLoadBalancerArgs,
)
from kube_ha.components.aws.self_managed.load_balancer import LoadBalancer, LoadBalancerArgs
from kube_ha.components.aws.self_managed.security_groups import SecurityGroups
from kube_ha.settings.load_balancer import LoadBalancerSettings


@dataclass(frozen=True)
class Balancers:
    """A stack's API load balancers. A field is None if the settings do not enable that load balancer."""

    private: LoadBalancer | None
    """Internal Network Load Balancer of the API. Machines and pods use it even if a public load balancer exists."""
    public: LoadBalancer | None
    application: ApplicationLoadBalancer | None

    @property
    def target_groups(self) -> list[pulumi.Output[str]]:
        return [
            balancer.target_group_arn
            for balancer in (self.private, self.public, self.application)
            if balancer is not None
        ]


def create_balancers(
    name: str,
    settings: LoadBalancerSettings,
    network: Network | ExistingNetwork,
    groups: SecurityGroups,
    opts: pulumi.ResourceOptions,
) -> Balancers:
    probes_agents = settings.probe is not None

    def subnets(*, public: bool) -> list[pulumi.Output[str]]:
        return list((network.public_subnets if public else network.private_subnets).values())

    def load_balancer(balancer_name: str, *, public: bool) -> LoadBalancer | None:
        if groups.load_balancer is None:
            return None
        args = LoadBalancerArgs(
            vpc_id=network.vpc_id,
            subnets=subnets(public=public),
            security_group=groups.load_balancer,
            public=public,
            probes_agents=probes_agents,
            depends_on=network.groundwork,
        )
        return LoadBalancer(balancer_name, args, opts=opts)

    application = None
    if settings.certificate is not None and groups.application is not None:
        args = ApplicationLoadBalancerArgs(
            vpc_id=network.vpc_id,
            subnets=subnets(public=settings.public),
            security_group=groups.application,
            public=settings.public,
            probes_agents=probes_agents,
            depends_on=network.groundwork,
            certificate_arn=settings.certificate,
        )
        application = ApplicationLoadBalancer(f"{name}-tokens", args, opts=opts)
    return Balancers(
        private=load_balancer(name, public=False),
        public=load_balancer(f"{name}-public", public=True) if settings.public else None,
        application=application,
    )
