"""The rules for a stack on the user's own servers, where the list of hosts determines the topology. Does no I/O."""

from collections import Counter
from collections.abc import Iterator, Mapping
from ipaddress import IPv4Address
from typing import TYPE_CHECKING, Any, Final

from kube_ha.node.base.timeouts import API_PORT
from kube_ha.node.hosts.layout import BALANCER_PORT
from kube_ha.node.hosts.release import HostRole
from kube_ha.platforms.platform_spec import UNKNOWN
from kube_ha.settings.hosts import DEFAULT_GROUP, HostSettings, has_external_etcd, runs_member
from kube_ha.settings.plans.scenarios import SHAPES, Scenario
from kube_ha.settings.plans.topology import MAX_MEMBERS, Master, Member, Topology
from kube_ha.settings.workers import WorkerGroup

if TYPE_CHECKING:
    from kube_ha.settings.fields import SettingFields

SAVED_MEMBERS: Final = "hostMembers"
"""Key under which the stack's state saves the address and the etcd device of each member, by name."""


def errors(settings: SettingFields) -> Iterator[str]:
    """Yield the errors in the settings. Each starts with the name of a setting."""
    if not settings.hosts:
        yield "hosts: this setting is required. List your servers, such as [{name: a, address: 192.0.2.11}]"
        return
    yield from host_errors(settings)
    yield from (f"hosts: {error}" for error in count_errors(settings))
    yield from (f"loadBalancer.{error}" for error in endpoint_errors(settings))
    if settings.scenario is Scenario.CRITICAL and settings.backups.bucket is None:
        yield "backups.bucket: the critical scenario needs a bucket with object lock for its backups. Add one"


def host_errors(settings: SettingFields) -> Iterator[str]:
    groups = {DEFAULT_GROUP, *(group.name for group in settings.workers)}
    for index, host in enumerate(settings.hosts):
        for field in ("name", "address"):
            if any(getattr(other, field) == getattr(host, field) for other in settings.hosts[:index]):
                yield f"hosts[{index}].{field}: {getattr(host, field)} is listed twice. Give each host its own {field}"
        if host.worker_group not in groups:
            yield f"hosts[{index}].group: `workers` has no group {host.group}. Use one of: {', '.join(sorted(groups))}"
        if host.etcd_device and not runs_member(host, settings.hosts):
            yield f"hosts[{index}].etcdDevice: {host.name} runs no etcd member. Remove this setting"
        for name, block in ranges(settings).items():
            if UNKNOWN not in host.address and IPv4Address(host.address) in block:
                yield f"network.{name}: {block} contains the address of host {host.name}. Set it to an unused range"


def ranges(settings: SettingFields) -> dict[str, Any]:
    return {name: block for name, block in settings.network.ranges.items() if name != "cidr"}


def count_errors(settings: SettingFields) -> Iterator[str]:
    scenario, shape, planned = settings.scenario, SHAPES[settings.scenario], topology(settings)
    masters, members = len(planned.masters), len(planned.members)
    if scenario is Scenario.DEVELOPMENT:
        if masters != 1 or planned.external_etcd:
            yield "the development scenario has one control plane host and no etcd hosts. Set `scenario` to production"
        return
    if masters < shape.masters:
        yield f"the {scenario} scenario needs {shape.masters} control plane hosts, but {masters} are listed. Add hosts"
    elif shape.external_etcd and not planned.external_etcd:
        yield f"the {scenario} scenario needs {shape.members} more hosts with `role: etcd`. Add them"
    elif members % 2 == 0 or not shape.members <= members <= MAX_MEMBERS:
        yield (
            f"{members} hosts would run etcd, but the {scenario} scenario needs an odd number from {shape.members} to"
            f" {MAX_MEMBERS}. Add or remove a host, or give one `role: worker`"
        )
    zone, count = Counter(member.zone for member in planned.members).most_common(1)[0] if members else ("", 0)
    master_zones = {master.zone for master in planned.masters}
    if count >= planned.quorum or len(master_zones) < shape.min_zones:
        yield f"the API would stop if a zone such as {zone} failed. Spread the hosts over {shape.min_zones} zones"
    if uncovered := [member.name for member in planned.members if member.zone not in master_zones]:
        yield (
            f"these etcd hosts are in a zone without a control plane host: {', '.join(uncovered)}. Set their `zone` to"
            f" one of: {', '.join(sorted(master_zones))}"
        )


def endpoint_errors(settings: SettingFields) -> Iterator[str]:
    balancer, virtual = settings.load_balancer, settings.load_balancer.virtual_address
    if virtual and balancer.endpoint:
        yield "virtualAddress: kube-ha runs no load balancer when `endpoint` is set. Remove one of the two settings"
    if virtual and not SHAPES[settings.scenario].load_balancer:
        yield "virtualAddress: the development scenario has no load balancer. Remove this setting"
    if SHAPES[settings.scenario].load_balancer and not (virtual or balancer.endpoint):
        yield (
            "virtualAddress: several control plane hosts need one address for the API. Set this to a free address in"
            " their subnet, or set `endpoint` to your own load balancer"
        )
    if virtual and (str(virtual) in (host.address for host in settings.hosts)):
        yield f"virtualAddress: {virtual} is the address of a host. Choose a free address in the hosts' subnet"
    for name, block in ranges(settings).items():
        if virtual and virtual in block:
            yield f"virtualAddress: {virtual} is in `network.{name}`. Choose a free address in the hosts' subnet"


def topology(settings: SettingFields) -> Topology:
    hosts = settings.hosts
    masters = tuple(Master(host.name, host.failure_zone) for host in hosts if host.role is HostRole.CONTROL_PLANE)
    members = tuple(Member(host.name, host.failure_zone) for host in hosts if runs_member(host, hosts))
    return Topology(
        scenario=settings.scenario,
        zones=tuple(dict.fromkeys(host.failure_zone for host in hosts if host.role is not HostRole.WORKER)),
        masters=masters,
        members=members,
        external_etcd=has_external_etcd(hosts),
        load_balancer=settings.load_balancer.virtual_address is not None,
        snapshots=settings.backups.plan(SHAPES[settings.scenario].snapshots),
    )


def worker_groups(settings: SettingFields) -> tuple[WorkerGroup, ...]:
    """Return the worker groups with the number of hosts in each. Workers without a group form a default group."""
    counts = Counter(host.worker_group for host in settings.hosts if host.role is HostRole.WORKER)
    declared = {group.name: group for group in settings.workers}
    groups = {**{name: WorkerGroup(name=name) for name in counts}, **declared}
    return tuple(group.model_copy(update={"count": counts[name]}) for name, group in groups.items())


def endpoint(settings: SettingFields) -> str:
    """Return the API's host:port."""
    balancer = settings.load_balancer
    if balancer.virtual_address:
        return f"{balancer.virtual_address}:{BALANCER_PORT}"
    only = next(host for host in settings.hosts if host.role is HostRole.CONTROL_PLANE)
    return balancer.endpoint or f"{only.address}:{API_PORT}"


def identity(host: HostSettings) -> str:
    """Return the settings of a member that cannot change without the loss of that member's data."""
    return f"{host.address} {host.etcd_device or ''}".strip()


def to_save(settings: SettingFields) -> dict[str, Any]:
    """Return the saved settings that differ from other platforms. A zone is only a label here, so zones may change."""
    return {
        "zones": [],
        "loadBalancer.virtualAddress": str(settings.load_balancer.virtual_address or ""),
        "network.vxlanPort": settings.network.vxlan_port,
        SAVED_MEMBERS: {host.name: identity(host) for host in settings.hosts if runs_member(host, settings.hosts)},
    }


def replaced_members(now: Mapping[str, str], before: Mapping[str, str]) -> list[str]:
    """Return the members that keep their name, but start again without data."""
    return [name for name, value in before.items() if now.get(name, value) != value]


def member_change_error(now: Mapping[str, str], before: Mapping[str, str]) -> str | None:
    """Return an error unless a majority of the running members stays as it is."""
    changed = [name for name, value in before.items() if now.get(name) != value]
    if not before or len(before) - len(changed) > len(before) // 2:
        return None
    advice = "Change one host in each update" if len(before) > 1 else "Restore a snapshot into a new stack instead"
    return f"this update would replace or remove {', '.join(changed)}, so etcd would lose its quorum. {advice}"
