"""Conditions of a server's own configuration under which pods would not work. Does no I/O.

They refuse a new host. A host that already runs the cluster gets only a warning, so that updates stay possible.
"""

import re
import shlex
from collections.abc import Collection, Iterator, Sequence
from contextlib import suppress
from ipaddress import IPv4Network, ip_address
from typing import Final

from kube_ha.hosts.facts import Facts
from kube_ha.hosts.firewalls import advice
from kube_ha.hosts.ports import has_overlay
from kube_ha.node.hosts.release import HostRole
from kube_ha.platforms.platform_spec import UNKNOWN
from kube_ha.settings.hosts import HostSettings
from kube_ha.settings.self_managed import NetworkPlugin
from kube_ha.settings.stack import Settings
from kube_ha.toolchain.tools.add_ons import POLICY_MODULES, SUBSTITUTE_POLICY_MODULES

INSTALLERS: Final = {
    "debian": "apt-get install",
    "rhel": "dnf install",
    "fedora": "dnf install",
    "suse": "zypper install",
}
"""Maps an ID in /etc/os-release to the command that installs packages."""
PACKAGES: Final = {
    **dict.fromkeys(("bridge", "ip", "ss"), "iproute2"),
    **dict.fromkeys(("df", "sha256sum"), "coreutils"),
    **dict.fromkeys(("blkid", "wipefs"), "util-linux"),
    "mkfs.ext4": "e2fsprogs",
    "modprobe": "kmod",
    "sysctl": "procps",
    "useradd": "passwd",
}
"""Debian's package of each program whose package has another name."""
RENAMED_PACKAGES: Final = {
    "dnf install": {"iproute2": "iproute", "procps": "procps-ng", "passwd": "shadow-utils", "mount": "util-linux"},
    "zypper install": {"passwd": "shadow", "mount": "util-linux"},
}
EXECUTED_FOLDERS: Final = (
    "/opt/kube-ha/",
    "/opt/cni/",
    "/run/containerd/",
    "/var/lib/containerd/",
    "/var/lib/kubelet/",
)
INCOMPATIBLE_NFT: Final = (1, 1, 2)
"""First nft whose named sets crash Debian 12's nft."""


def numbers(version: str) -> tuple[int, ...]:
    return tuple(map(int, re.findall(r"\d+", version)))


def installer(facts: Facts) -> str:
    return next((INSTALLERS[name] for name in facts.distribution.split() if name in INSTALLERS), INSTALLERS["debian"])


def install_command(facts: Facts, programs: Sequence[str]) -> str:
    renamed = RENAMED_PACKAGES.get(command := installer(facts), {})
    packages = {renamed.get(package, package) for package in (PACKAGES.get(name, name) for name in programs)}
    return f"{command} {' '.join(sorted(packages))}"


def problems(settings: Settings, host: HostSettings, facts: Facts) -> Iterator[str]:
    yield from execution_problems(facts)
    if not any(UNKNOWN in other.address for other in settings.hosts):
        yield from advice.problems(settings, host, facts.firewall)
    if host.role is not HostRole.ETCD:
        yield from module_problems(
            facts, has_vxlan=has_overlay(settings, host.role), for_policies=policy_modules(settings)
        )
        yield from resolver_problems(settings, host, facts)
        yield from route_problems(settings, host, facts)
        yield from nft_problems(settings, facts)


def execution_problems(facts: Facts) -> Iterator[str]:
    for point in dict.fromkeys(facts.noexec_mounts):
        yield (
            f"{point} is mounted with noexec, so programs in /opt cannot run. Run `mount -o remount,exec"
            f" {shlex.quote(point)}`, and remove the option from /etc/fstab"
        )
    if facts.fapolicyd_blocks:
        yield (
            "fapolicyd would block kube-ha's programs. Run `printf 'allow perm=any all : dir=%s\\n'"
            f" {' '.join(EXECUTED_FOLDERS)} > /etc/fapolicyd/rules.d/80-kube-ha.rules && fagenrules --load`"
        )


def policy_modules(settings: Settings) -> set[str]:
    """Return the modules that enforce NetworkPolicies. Any update can replace a substitute by the official program."""
    if settings.network_plugin is not NetworkPlugin.REFERENCE or not settings.network_policies:
        return set()
    return {*POLICY_MODULES, *(SUBSTITUTE_POLICY_MODULES if settings.allow_substitutes else ())}


def module_problems(facts: Facts, *, has_vxlan: bool, for_policies: Collection[str] = ()) -> Iterator[str]:
    unused = {*POLICY_MODULES, *SUBSTITUTE_POLICY_MODULES, *(() if has_vxlan else ["vxlan"])} - {*for_policies}

    def needed(modules: Sequence[str]) -> list[str]:
        return [name for name in modules if name not in unused]

    for name in needed(facts.disabled_modules):
        yield (
            f"an `install` rule disables the kernel module {name}, which pods need. Find the rule with `grep -rs"
            f" {name.replace('_', '.')} /etc/modprobe.d /usr/lib/modprobe.d`, and remove it"
        )
    if missing := needed(facts.missing_modules):
        prefix = "linux-modules-extra" if "ubuntu" in facts.distribution.split() else "linux-image"
        package = {"dnf install": "kernel-modules-extra-$(uname -r)", "zypper install": "kernel-default"}.get(
            installer(facts), f"{prefix}-$(uname -r)"
        )
        alternative = ". To run without NetworkPolicies, set `kube-ha:networkPolicies: false`"
        yield (
            f"pods need these kernel modules, which the running kernel lacks: {', '.join(missing)}. Run"
            f" `{installer(facts)} {package}`. If the kernel was upgraded, reboot instead"
            + (alternative if {*missing} <= {*for_policies} else "")
        )


def nft_problems(settings: Settings, facts: Facts) -> Iterator[str]:
    """Refuse a set that crashes the nft in a kube-proxy image that is built from source."""
    names = [match[1] for line in facts.firewall if (match := re.match(r"nftables\s+(?:set|map) (\S+) \{", line))]
    if names and settings.allow_substitutes and numbers(facts.nft_version) >= INCOMPATIBLE_NFT:
        yield (
            f"the nftables set {names[0]} would stop a kube-proxy that is built from source. To use the official image,"
            " remove kube-ha:allowSubstitutes. If the set is fail2ban's, you can instead set `banaction ="
            " iptables-multiport` in /etc/fail2ban/jail.local, and run `systemctl restart fail2ban`"
        )


def resolver_problems(settings: Settings, host: HostSettings, facts: Facts) -> Iterator[str]:
    """Refuse name servers that make CoreDNS exit. In its pod, a loopback address is CoreDNS itself."""
    groups = (group for group in settings.workers if host.role is HostRole.WORKER and group.name == host.worker_group)
    kubelets = (settings.kubelet, *(group.kubelet for group in groups))
    if not facts.resolver_file or any("resolvConf" in fields for fields in kubelets):
        return
    local = [server for server in facts.name_servers if is_local(server)]
    if local or not facts.name_servers:
        found = f"names the host's own resolver {local[0]}, which pods cannot use" if local else "has no name server"
        yield (
            f"{facts.resolver_file} {found}, so the cluster's DNS would not start. On every host, run `echo nameserver"
            " ADDRESS > /etc/resolv.pods.conf` with the address of your network's DNS server. Then set"
            " `kube-ha:kubelet: {resolvConf: /etc/resolv.pods.conf}`"
        )


def is_local(server: str) -> bool:
    with suppress(ValueError):
        return ip_address(server).is_loopback or ip_address(server).is_unspecified
    return False


def route_problems(settings: Settings, host: HostSettings, facts: Facts) -> Iterator[str]:
    """Require a route to the Service range. The kernel looks for one before kube-proxy's rules change the address."""
    services = settings.network.service_cidr
    routes = [IPv4Network(route) for route in facts.routes if route[0].isdigit()]
    if not (facts.has_default_route or any(services.subnet_of(route) for route in routes)):
        interface = dict(entry.split()[:2] for entry in facts.interfaces).get(host.address, "INTERFACE")
        yield (
            f"the host has no route to the Service range {services}, so NetworkPolicies would not be enforced. Run `ip"
            f" route add default dev {shlex.quote(interface)} metric 9999`, and add that route to the host's network"
            " configuration. It needs no gateway"
        )
