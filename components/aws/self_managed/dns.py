"""Private Route 53 zone with the DNS names of a control plane."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Final

import pulumi
from pulumi_aws import route53

from kube_ha.settings.load_balancer import is_ip_address

TTL_SECONDS: Final = 60
"""TTL of the DNS records. A replaced machine keeps its IP address, so only a Pulumi update changes the records."""


@dataclass(frozen=True, kw_only=True)
class Alias:
    dns_name: pulumi.Input[str]
    zone_id: pulumi.Input[str]


@dataclass(frozen=True, kw_only=True)
class DnsArgs:
    domain: str
    vpc_id: pulumi.Input[str]
    api: Alias | str
    """Target of the `api` DNS record.

    An `Alias` points to kube-ha's load balancer. A string is the address of the user's own load balancer, or of the
    only control plane node.
    """
    members: Mapping[str, str]
    """Map from etcd member name to IP address."""


class Dns(pulumi.ComponentResource):
    api: str

    def __init__(self, name: str, args: DnsArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        super().__init__("kube-ha:aws:Dns", name, None, opts)
        self.name, self.args = name, args
        self.zone = route53.Zone(
            name,
            name=args.domain,
            comment="kube-ha: the API and etcd's members",
            vpcs=[route53.ZoneVpcArgs(vpc_id=args.vpc_id)],
            opts=pulumi.ResourceOptions(parent=self),
        )
        self.api = f"api.{args.domain}"
        if isinstance(args.api, Alias):
            self.create_alias_record(args.api)
        else:
            self.create_record("api", args.api)
        for member, address in args.members.items():
            self.create_record(member, address)
        self.register_outputs({"api": self.api})

    def create_alias_record(self, target: Alias) -> None:
        route53.Record(
            f"{self.name}-api",
            zone_id=self.zone.zone_id,
            name=self.api,
            type="A",
            aliases=[
                route53.RecordAliasArgs(name=target.dns_name, zone_id=target.zone_id, evaluate_target_health=False)
            ],
            opts=pulumi.ResourceOptions(parent=self.zone),
        )

    def create_record(self, host: str, target: str) -> None:
        route53.Record(
            f"{self.name}-{host}",
            zone_id=self.zone.zone_id,
            name=f"{host}.{self.args.domain}",
            type="A" if is_ip_address(target) else "CNAME",
            ttl=TTL_SECONDS,
            records=[target],
            opts=pulumi.ResourceOptions(parent=self.zone),
        )
