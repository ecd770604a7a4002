"""Restore a node's kernel settings, nftables rules and pod bridge after another program has removed or altered them.

A check starts no process, and reads only /proc, a few files and netlink. Workers run the checks as a service, and
agents as a step.
"""

import json
import os
import re
import signal
import socket
import struct
import subprocess
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from ipaddress import IPv4Address, IPv4Network
from pathlib import Path
from typing import Final

from kube_ha.node.base.files import write
from kube_ha.node.network import policy_controller
from kube_ha.node.network.netlink import ACK, DUMP, NETFILTER, ROUTE, attribute, attributes, request

Log = Callable[[str], None]
Attributes = Mapping[int, bytes]

CHECK_SECONDS: Final = 5.0
RULES: Final = "/etc/kube-ha/pods.nft"
BRIDGE: Final = "cni0"
CNI_FILES: Final = ("/etc/cni/net.d/10-kube-ha.conflist", "/etc/cni/net.d/10-containerd-net.conflist")
"""The CNI configuration, which the agent writes on a control plane node and containerd writes on a worker."""
NODE_FILE: Final = "/run/kube-ha-node.json"
"""A worker's Node object, as `workers/service.py` has last read it."""
VOLUMES: Final = "/var/lib/volumes"
"""Folder of the local volumes. Each has mode 0777, so that a pod can write as any user."""
ADDRESSES: Final = "/var/lib/cni/networks/kube-ha"
"""Folder of the CNI plugin host-local. Each pod address is a file that starts with the ID of the pod's sandbox."""
SANDBOX_SECONDS: Final = 60.0
"""Longest time between the assignment of a pod's address and the start of its sandbox."""
MODULES: Final = {"net.bridge": "br_netfilter", "net.netfilter": "nf_conntrack"}
"""Maps a group of sysctls to the kernel module that provides the group."""
MINIMUMS: Final = {"fs.inotify.max_user_instances": 8192, "fs.inotify.max_user_watches": 524288}
"""Lowest limits on a node with pods. Each container's shim takes an inotify instance, and the kernel allows 128."""

FAMILIES: Final = {"inet": 1, "ip": 2}
GET_TABLE, GET_CHAIN, GET_RULE = 0xA01, 0xA04, 0xA07
TABLE_NAME, TABLE_FLAGS = 1, 2
CHAIN_NAME, CHAIN_HOOK, CHAIN_POLICY = 3, 4, 5
RULE_CHAIN, RULE_EXPRESSIONS = 2, 4
GET_LINK: Final = 18
LINK_ADDRESS, LINK_NAME, LINK_MASTER = 1, 3, 10


class RepairError(Exception):
    """A command that repairs the node failed."""


def run(*command: str, stdin: str = "") -> None:
    try:
        subprocess.run(command, input=stdin, capture_output=True, text=True, check=True, timeout=30)
    except (OSError, subprocess.SubprocessError) as error:
        raise RepairError(f"`{' '.join(command)}` failed: {getattr(error, 'stderr', None) or error}".strip()) from None


def query(kind: int, table: str, names: Mapping[int, str]) -> Iterator[Attributes]:
    """Yield the attributes of the nftables objects that match `names`, in a table such as `ip kube-ha`.

    Unlike `nft list`, this costs the same with any number of Services, and cannot fail on sets from a newer nft. The
    constants are from linux/netfilter/nf_tables.h.
    """
    family, name = table.split()
    body = struct.pack("=BBH", FAMILIES[family], 0, 0)
    for number, text in {TABLE_NAME: name, **names}.items():
        body += attribute(number, text.encode() + b"\0")
    return netlink(NETFILTER, kind, DUMP if kind == GET_RULE else ACK, body, header_size=4)


def links() -> dict[str, Attributes]:
    """Return the network devices by name. In a container, /sys can show those of another network namespace."""
    found = netlink(ROUTE, GET_LINK, DUMP, bytes(16), header_size=16)
    return {link[LINK_NAME][:-1].decode(errors="replace"): link for link in found}


def netlink(protocol: int, kind: int, flags: int, body: bytes, header_size: int) -> Iterator[Attributes]:
    """Yield the attributes that follow the protocol's header in each answer. A missing object gives no answer."""
    with suppress(FileNotFoundError):
        for answer in request(protocol, kind, flags, body, 10):
            yield attributes(answer[header_size:])


def is_active(table: str) -> bool:
    """Return whether a table exists and is not dormant."""
    return any(not found[TABLE_FLAGS][-1] & 1 for found in query(GET_TABLE, table, {}))


def contents(table: str) -> list[object]:
    """Return a table's rules and chains without their handles, which change whenever the table is loaded."""
    if not is_active(table):
        return []
    rules = [(rule[RULE_CHAIN], rule.get(RULE_EXPRESSIONS)) for rule in query(GET_RULE, table, {})]
    names = sorted({name[:-1].decode(errors="replace") for name, _ in rules})
    chains = (chain for name in names for chain in query(GET_CHAIN, table, {CHAIN_NAME: name}))
    return [*rules, *((chain.get(CHAIN_HOOK), chain.get(CHAIN_POLICY)) for chain in chains)]


class Table:
    """An nftables table that kube-ha loads from a script."""

    def __init__(self, name: str, log: Log) -> None:
        self._name, self._log = name, log
        self._script = ""
        self._loaded: list[object] = []

    def keep(self, script: str) -> bool:
        """Load the script unless the kernel has its rules. Return whether another program had changed the table."""
        found, is_known = contents(self._name), script == self._script
        if is_known and found and found == self._loaded:
            return False
        run("nft", "--file", "-", stdin=script)
        self._script, self._loaded = script, contents(self._name)
        if is_known:
            self._log(f"restored the nftables table {self._name}, which was {'altered' if found else 'removed'}")
        elif found != self._loaded:
            self._log(f"loaded the nftables table {self._name}")
        return is_known


class AddOnTable:
    """An nftables table that an add-on's pod writes. The pod's program is restarted if the table loses its rules.

    Neither add-on watches its table. kube-proxy rewrites the table only after a Service changes, or after an hour.
    kube-network-policies allows all traffic until a pod or a policy changes.
    """

    def __init__(self, name: str, program: str, chains: tuple[str, ...], log: Log) -> None:
        """`chains` names the chains that have rules even if the cluster has no Service and no NetworkPolicy."""
        self._name, self._program, self._chains, self._log = name, program, chains, log
        self._seen: set[str] = set()
        self._seen_at = 0.0

    def keep(self, *, is_flushed: bool) -> None:
        """Restart the program if the table has lost rules. `is_flushed` means that another table has just lost rules.

        A program that started after the table was last seen is left alone, because it may be waiting for the API.
        """
        now, found = time.clock_gettime(time.CLOCK_BOOTTIME), self._chains_with_rules()
        if self._seen - found:
            # A read can miss rules while the add-on replaces them.
            found |= self._chains_with_rules()
        if self._seen - found or (is_flushed and not found):
            for process in processes(self._program, started_before=now if is_flushed else self._seen_at):
                with suppress(ProcessLookupError):
                    # kube-proxy ignores SIGTERM. The kubelet starts the container again.
                    os.kill(process, signal.SIGKILL)
                    self._log(f"restarted {self._program}, because the nftables table {self._name} had lost its rules")
        self._seen, self._seen_at = found, now

    def _chains_with_rules(self) -> set[str]:
        chains = self._chains if is_active(self._name) else ()
        return {chain for chain in chains if any(query(GET_RULE, self._name, {RULE_CHAIN: chain}))}


def processes(name: str, started_before: float) -> list[int]:
    """Return the IDs of a program's processes in the node's network namespace. The time is in seconds since boot."""
    found = []
    for folder in Path("/proc").glob("[0-9]*"):
        with suppress(OSError):
            head, _, fields = (folder / "stat").read_text(errors="replace").rpartition(") ")
            if (
                head.partition(" (")[2] == name
                and int(fields.split()[19]) / os.sysconf("SC_CLK_TCK") < started_before
                and (folder / "ns/net").samefile("/proc/self/ns/net")
            ):
                found.append(int(folder.name))
    return found


def pod_range(text: str) -> IPv4Network | None:
    """Return the node's pod range from a CNI configuration of kube-ha, or None if the text is no such configuration."""
    try:
        configuration = json.loads(text)
        subnet = configuration["plugins"][0]["ipam"]["ranges"][0][0]["subnet"]
        return IPv4Network(subnet) if configuration["name"] == "kube-ha" else None
    except (ValueError, LookupError, TypeError):
        return None


def assigned_range(root: Path) -> IPv4Network | None:
    """Return the pod range of a worker's Node, or None if it is not known."""
    try:
        return IPv4Network(json.loads((root / NODE_FILE.lstrip("/")).read_bytes())["spec"]["podCIDR"])
    except (OSError, ValueError, LookupError):
        return None


def stop_pods_outside(own_range: IPv4Network, root: Path) -> Iterator[str]:
    """Kill the sandbox of each pod with an address from an earlier range, and yield the address.

    The kubelet then starts the pod again with a new address.
    """
    for file in (root / ADDRESSES.lstrip("/")).glob("[0-9]*"):
        # The kubelet may be deleting the pod.
        with suppress(OSError, ValueError):
            if IPv4Address(file.name) in own_range or not (sandbox := re.match(r"[0-9a-f]{64}", file.read_text())):
                continue
            if kill_container(sandbox[0], root):
                yield file.name
            elif time.time() - file.stat().st_mtime < SANDBOX_SECONDS:
                continue
            file.unlink()


def kill_container(container_id: str, root: Path) -> bool:
    """Kill the processes in a container's cgroup. Return whether there were any."""
    is_killed = False
    for file in (root / "proc").glob("[0-9]*/cgroup"):
        with suppress(OSError):
            if container_id in file.read_text(errors="replace"):
                os.kill(int(file.parent.name), signal.SIGKILL)
                is_killed = True
    return is_killed


def has_route(network: IPv4Network, device: str) -> bool:
    destination, mask = (f"{struct.unpack('=I', part.packed)[0]:08X}" for part in (network[0], network.netmask))
    routes = map(str.split, Path("/proc/net/route").read_text().splitlines())
    return any((route[0], route[1], route[7]) == (device, destination, mask) for route in routes)


class Bridge:
    """The bridge of the node's pods. The CNI plugin corrects it only for a new pod, and never reconnects a pod."""

    def __init__(self, log: Log) -> None:
        self._log = log
        self._range: IPv4Network | None = None
        self._mac = ""
        self._ports: set[str] = set()

    def keep(self, own_range: IPv4Network) -> None:
        devices = links()
        is_routed = BRIDGE in devices and has_route(own_range, BRIDGE)
        index = struct.pack("=I", socket.if_nametoindex(BRIDGE) if BRIDGE in devices else 0)
        ports = {name for name, link in devices.items() if link.get(LINK_MASTER) == index}
        if own_range != self._range:
            # No pod has started in this range yet.
            if not is_routed:
                return
            self._range, self._ports = own_range, set()
        # The port of a deleted pod no longer exists.
        detached = (self._ports - ports) & devices.keys()
        if is_routed and not detached:
            self._mac, self._ports = devices[BRIDGE][LINK_ADDRESS].hex(":"), ports
            return
        commands = [
            *([] if BRIDGE in devices else [f"link add {BRIDGE} type bridge"]),
            # The pods have cached the MAC address of their gateway.
            f"link set {BRIDGE} address {self._mac} up",
            f"address replace {own_range[1]}/{own_range.prefixlen} brd + dev {BRIDGE}",
            f"route replace {own_range} dev {BRIDGE} proto kernel src {own_range[1]}",
        ]
        for port in detached:
            commands += [f"link set {port} master {BRIDGE}", f"link set {port} type bridge_slave hairpin on"]
        run("ip", "-batch", "-", stdin="\n".join(commands) + "\n")
        self._log(f"restored the bridge {BRIDGE} with its route to {own_range}, and reconnected {len(detached)} pods")


class Node:
    """The checks of one machine. A machine without pods has only kernel settings."""

    def __init__(self, log: Log, root: Path = Path("/")) -> None:
        self._log, self._root = log, root
        self._sysctls: set[str] = set()
        self._files: dict[str, str] = {}
        self._table, self._bridge = Table("ip kube-ha", log), Bridge(log)
        proxy_chains = ("nat-prerouting", "nat-output", "nat-postrouting", "services", "masquerading")
        self._add_ons = (
            AddOnTable("ip kube-proxy", "kube-proxy", proxy_chains, log),
            AddOnTable("inet kube-network-policies", "netpol", ("prerouting", "postrouting"), log),
        )

    def repair(self, sysctls: Mapping[str, str]) -> str:
        """Run every check, even if another check fails. Return the error messages, or "" if there are none."""
        errors = []
        for check in (self._keep_rules, self._keep_pod_network, lambda: self._keep_sysctls(sysctls), self._keep_limits):
            try:
                check()
            except (OSError, RepairError) as error:
                errors.append(f"cannot restore this machine's network settings: {error}")
        try:
            self._keep_private()
        except OSError as error:
            errors.append(f"cannot close a file to this machine's other users: {error}")
        return "; ".join(errors)

    def _keep_private(self) -> None:
        if RULES in self._files:
            (self._root / VOLUMES.lstrip("/")).mkdir(0o700, parents=True, exist_ok=True)
        for path in (VOLUMES, NODE_FILE):
            file = self._root / path.lstrip("/")
            if file.exists() and (mode := file.stat().st_mode) & 0o077:
                file.chmod(mode & 0o700)

    def _keep_limits(self) -> None:
        # In a container, these limits belong to the host.
        if RULES not in self._files or (self._root / "run/systemd/container").exists():
            return
        for name, minimum in MINIMUMS.items():
            file = self._root / "proc/sys" / name.replace(".", "/")
            if file.exists() and (found := int(file.read_text())) < minimum:
                file.write_text(str(minimum))
                self._log(f"raised the kernel setting {name} from {found} to {minimum}")

    def _keep_rules(self) -> None:
        if script := self._keep_file(RULES, str.strip):
            is_flushed = self._table.keep(script)
            for add_on in self._add_ons:
                add_on.keep(is_flushed=is_flushed)
            for container_id in policy_controller.stopped_containers(self._root):
                if kill_container(container_id, self._root):
                    self._log("restarted netpol, because it had stopped enforcing NetworkPolicies")

    def _keep_pod_network(self) -> None:
        for path in CNI_FILES:
            if own_range := pod_range(self._keep_file(path, pod_range)):
                own_range = self._follow_node(path, own_range)
                self._bridge.keep(own_range)
                for address in stop_pods_outside(own_range, self._root):
                    self._log(f"restarted the pod {address}, because this node's pod range is now {own_range}")
                return

    def _follow_node(self, path: str, old_range: IPv4Network) -> IPv4Network:
        """Put a worker's pod range into its CNI configuration, and return the range.

        A Node gets another range when it registers again, or from a restore. containerd writes the file only once.
        """
        if (new_range := assigned_range(self._root) or old_range) != old_range:
            self._write(path, self._files[path].replace(f'"{old_range}"', f'"{new_range}"'))
            self._log(f"changed the pod range in {path} from {old_range} to {new_range}")
            if BRIDGE in links():
                # The CNI plugin refuses a bridge that has another address.
                run("ip", "link", "delete", BRIDGE)
        return new_range

    def _keep_file(self, path: str, is_valid: Callable[[str], object]) -> str:
        """Return a file's last valid content, and restore that content if the file is missing or invalid.

        A valid change stays. For example, a service mesh adds its plugin to the CNI configuration.
        """
        file = self._root / path.lstrip("/")
        if file.exists() and is_valid(text := file.read_text(errors="replace")):
            self._files[path] = text
        elif path in self._files:
            self._write(path, self._files[path])
            self._log(f"restored the file {path}, which was removed or damaged")
        return self._files.get(path, "")

    def _write(self, path: str, text: str) -> None:
        write(self._root / path.lstrip("/"), text.encode())
        self._files[path] = text

    def _keep_sysctls(self, sysctls: Mapping[str, str]) -> None:
        """Set the sysctls that this kernel has, and load a module again if its sysctls have disappeared."""
        files = {name: self._root / "proc/sys" / name.replace(".", "/") for name in sysctls}
        for name, file in files.items():
            if file.exists():
                self._sysctls.add(name)
                if (found := file.read_text().strip()) != sysctls[name]:
                    file.write_text(sysctls[name])
                    self._log(f"restored the kernel setting {name}={sysctls[name]}, which was changed to {found}")
        for name in self._sysctls & files.keys():
            if not files[name].exists() and (module := MODULES.get(name.rpartition(".")[0])):
                run("modprobe", module)
                self._log(f"restored the kernel module {module}, which was unloaded")


def main(sysctls: Mapping[str, str]) -> None:
    node, logged = Node(print), ""
    while True:
        if (errors := node.repair(sysctls)) and errors != logged:
            print(errors)
        logged = errors
        time.sleep(CHECK_SECONDS)
