"""Security groups as rules of nftables at the VPC's router. Pure.

A packet from a machine has to be allowed out by a group of its interface, and one to a machine in; answers always pass.
As in AWS the resolver, DHCP and the metadata service are nobody's affair.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import Any, Final

from kube_ha.node.health import API_PORT
from kube_ha.offline.rehearsal.region.listing import Instance, LoadBalancer, Surroundings
from kube_ha.offline.rehearsal.region.router import port

Group = Mapping[str, Any]
"""As EC2 describes it."""
Permission = Mapping[str, Any]
Peers = Callable[[Permission], Iterator[Sequence[str]]]
"""The peers at a rule's other end, as ranges and addresses."""

TABLE: Final = "inet region"
HTTPS: Final = 443


def ruleset(instances: Sequence[Instance], around: Surroundings) -> str:
    """The whole table, in place of what there was."""
    found = {group["GroupId"]: group for group in around.groups}
    guarded: list[Instance | LoadBalancer] = [*instances, *around.balancers]
    members = {
        identity: sorted({address for one in guarded if identity in one.security_groups for address in one.addresses})
        for identity in found
    }

    def peers(permission: Permission) -> Iterator[Sequence[str]]:
        return others(permission, members, around.prefix_lists)

    def allowed(name: str, groups: Iterable[str], direction: str, side: str) -> Iterator[str]:
        return chain(name, [found[identity] for identity in groups if identity in found], direction, side, peers)

    lines = [f"table {TABLE}", f"delete table {TABLE}", f"table {TABLE} {{"]
    for one in instances:
        lines += allowed(f"out-{port(one)}", one.security_groups, "IpPermissionsEgress", "daddr")
        lines += allowed(f"in-{port(one)}", one.security_groups, "IpPermissions", "saddr")
    for number, balancer in enumerate(around.balancers):
        lines += allowed(f"in-balancer-{number}", balancer.security_groups, "IpPermissions", "saddr")
    return "\n".join([*lines, *hooks(instances, around.balancers), "}"]) + "\n"


def hooks(instances: Sequence[Instance], balancers: Sequence[LoadBalancer]) -> Iterator[str]:
    """Which packets have to pass which chains: between machines, to the router's own addresses, and from them.

    Network ACLs know no connections, so what is cut comes first. The resolver and the metadata service are beyond them.
    """
    answers = "ct state established,related accept"
    cut = [port(one) for one in instances if one.cut]
    sources = ", ".join(address for one in balancers for address in one.addresses)
    yield "chain forward { type filter hook forward priority 0; policy accept;"
    yield from (f'{side} "{name}" drop' for name in cut for side in ("iifname", "oifname"))
    yield from (answers, *spoofing(instances))
    yield from (f'iifname "{port(one)}" jump out-{port(one)}' for one in instances)
    yield from (f'oifname "{port(one)}" jump in-{port(one)}' for one in instances)
    yield "}"
    # Here are AWS's services and the load balancers.
    yield "chain services { type filter hook input priority 0; policy accept;"
    yield from (f'iifname "{name}" tcp dport {{ {HTTPS}, {API_PORT} }} drop' for name in cut)
    yield answers
    yield from (f'iifname "{port(one)}" tcp dport {{ {HTTPS}, {API_PORT} }} jump out-{port(one)}' for one in instances)
    yield from (f"ip daddr {{ {', '.join(one.addresses)} }} jump in-balancer-{n}" for n, one in enumerate(balancers))
    yield "}"
    yield "chain balancers { type filter hook output priority 0; policy accept;"
    yield from (f'oifname "{name}" ip saddr {{ {sources} }} drop' for name in cut if sources)
    yield answers
    yield from (f'oifname "{port(one)}" ip saddr {{ {sources} }} jump in-{port(one)}' for one in instances if sources)
    yield "}"


def chain(name: str, groups: Iterable[Group], direction: str, side: str, peers: Peers) -> Iterator[str]:
    """The traffic that some groups allow together; the rest is dropped."""
    yield f"chain {name} {{"
    for group in groups:
        for permission in group[direction]:
            for found in peers(permission):
                yield f"ip {side} {{ {', '.join(found)} }} {traffic(permission)}return"
    yield "drop"
    yield "}"


def others(
    permission: Permission, members: Mapping[str, Sequence[str]], lists: Mapping[str, Sequence[str]]
) -> Iterator[Sequence[str]]:
    """The peers at the other end, as ranges and addresses."""
    yield from ([entry["CidrIp"]] for entry in permission.get("IpRanges", ()))
    pairs = (members.get(pair["GroupId"], ()) for pair in permission.get("UserIdGroupPairs", ()))
    ranges = (lists.get(entry["PrefixListId"], ()) for entry in permission.get("PrefixListIds", ()))
    yield from (peers for peers in (*pairs, *ranges) if peers)


def traffic(permission: Permission) -> str:
    """Protocol and ports; for ICMP, type and code."""
    protocol, first, last = permission["IpProtocol"], permission.get("FromPort"), permission.get("ToPort")
    if protocol == "-1":
        return ""
    if protocol == "icmp":
        return f"icmp type {first} icmp code {last} " if first not in (None, -1) else "ip protocol icmp "
    return f"{protocol} dport {first}-{last} "


def spoofing(instances: Iterable[Instance]) -> Iterator[str]:
    """EC2 drops what does not come from a machine's own address, or does not go there, until told not to."""
    for instance in instances:
        if instance.checks_source:
            own = f"{{ {', '.join(instance.addresses)} }}"
            yield f'iifname "{port(instance)}" ip saddr != {own} drop'
            yield f'oifname "{port(instance)}" ip daddr != {own} drop'
