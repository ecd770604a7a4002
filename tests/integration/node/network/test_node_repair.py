"""A node's network settings come back after another program removes them. Each node is a new network namespace."""

import json
import shlex
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

from kube_ha.node.network import cni, node_repair, repairing
from kube_ha.node.workers.specification import WORKER_FILE
from kube_ha.toolchain.machines import bundle
from tests.support.agent import damaged_node
from tests.support.agent.damaged_node import CONFLIST
from tests.support.agent.processes import in_namespaces
from tests.support.rendering.worker import make_worker


def after(command: str, folder: Path, scenario: str = "node") -> dict[str, Any]:
    (line,) = in_namespaces(sys.executable, "-m", damaged_node.__name__, folder, scenario, command)
    return dict(json.loads(line))


@pytest.mark.parametrize(
    ("command", "logged"),
    [
        ("nft delete table ip kube-ha", "table ip kube-ha, which was removed"),
        ("nft flush chain ip kube-ha postrouting", "table ip kube-ha, which was altered"),
        ("nft insert rule ip kube-ha forward accept", "table ip kube-ha, which was altered"),
        ("nft 'add chain ip kube-ha forward { policy drop; }'", "table ip kube-ha, which was altered"),
        ("nft 'add table ip kube-ha { flags dormant; }'", "table ip kube-ha, which was removed"),
        ("sysctl -q net.ipv4.ip_forward=0", "net.ipv4.ip_forward=1, which was changed to 0"),
        ("sysctl -q net.netfilter.nf_conntrack_tcp_timeout_syn_sent=120", "syn_sent=3, which was changed to 120"),
        ("ip link delete cni0", "bridge cni0 with its route to 10.244.1.0/24, and reconnected 2 pods"),
        ("ip link set veth2 nomaster", "reconnected 1 pods"),
        ("ip address flush dev cni0", "bridge cni0"),
        ("rm -r etc/cni", CONFLIST),
        (f": > {CONFLIST}", CONFLIST),
        (f"rm .{cni.RULES}", cni.RULES),
    ],
)
def test_damage_is_undone_and_logged_once(command: str, logged: str, tmp_path: Path) -> None:
    result = after(command, tmp_path)
    (line,) = result.pop("log")
    assert logged in line
    assert result == {"damaged": True, "restored": True, "reaches outside": True, "restarted": [], "later log": []}


@pytest.mark.parametrize("command", ["ip link set cni0 down", "ip route delete 10.244.1.0/24"])
def test_route_to_the_pods_comes_back(command: str, tmp_path: Path) -> None:
    result = after(command, tmp_path)
    assert (result["reaches outside"], len(result["log"])) == (True, 1)


@pytest.mark.parametrize(
    ("command", "restarted"),
    [
        # A reload of Debian's stock firewall runs this command.
        ("nft flush ruleset", ["kube-proxy", "netpol"]),
        ("nft delete table ip kube-proxy", ["kube-proxy"]),
        ("nft flush chain ip kube-proxy services", ["kube-proxy"]),
        ("nft flush table inet kube-network-policies", ["netpol"]),
    ],
)
def test_add_on_that_lost_its_rules_is_restarted(command: str, restarted: list[str], tmp_path: Path) -> None:
    result = after(command, tmp_path)
    assert (result["restarted"], result["reaches outside"], result["later log"]) == (restarted, True, [])
    assert [line.split()[1] for line in result["log"] if line.startswith("restarted")] == [f"{n}," for n in restarted]


@pytest.mark.parametrize(
    ("command", "restarted"), [("nft delete table ip kube-proxy", False), ("nft flush ruleset", True)]
)
def test_new_add_on_without_rules_is_restarted_only_after_a_flush(
    command: str, restarted: bool, tmp_path: Path
) -> None:
    assert after(command, tmp_path, "waiting") == {"restarted": restarted}


@pytest.mark.parametrize(
    "command",
    [
        f"nft --file .{cni.RULES}",  # containerd's unit does this at each start.
        "nft 'table inet firewall { chain input { type filter hook input priority 0; }; }'",
        "ip link delete veth3",
        f"""sed -i 's/"type": "portmap"/"type": "mesh"}}, {{&/' {CONFLIST}""",
    ],
)
def test_harmless_change_causes_no_repair(command: str, tmp_path: Path) -> None:
    result = after(command, tmp_path)
    assert (result["log"], result["restarted"]) == ([], [])


@pytest.mark.parametrize(
    "command",
    [
        "nft flush ruleset",
        "ip link delete kube-ha0",
        "ip link set kube-ha0 down",
        "ip link set kube-ha0 mtu 900",
        "ip address flush dev kube-ha0",
        "ip route replace 10.244.0.0/16 via 10.77.0.1",
        "bridge fdb del 00:00:00:00:00:00 dev kube-ha0 dst 10.77.0.2",
        "sysctl -q net.ipv4.conf.kube-ha0.proxy_arp=0",
    ],
)
def test_damage_to_the_overlay_of_a_host_is_undone_and_logged(command: str, tmp_path: Path) -> None:
    result = after(command, tmp_path, "overlay")
    assert result.pop("log")
    assert result == {"damaged": True, "restored": True, "later log": []}


def test_workers_service_restores_rules_and_settings(tmp_path: Path) -> None:
    """Run the unit's command with the program as a worker gets it. A new /etc hides this machine's files."""
    subprocess.run(["tar", "-xf", bundle.build_worker(tmp_path / "cache", "local").file, "-C", tmp_path], check=True)
    (tmp_path / "worker").write_text(make_worker().encode())
    (tmp_path / "rules").write_text(cni.rules("10.244.0.0/16", "10.96.0.0/16"))
    command = next(line for line in repairing.service().splitlines() if line.startswith("ExecStart="))
    arguments = command.partition(sys.executable)[2]
    script = f"""
        cd {shlex.quote(str(tmp_path))}; mount -t tmpfs tmpfs /etc; mkdir /etc/kube-ha; cp rules {cni.RULES}
        cp worker {WORKER_FILE}
        intact() {{ nft list table ip kube-ha >/dev/null 2>&1 && grep -q 1 /proc/sys/net/ipv4/ip_forward; }}
        echo 0 > /proc/sys/net/ipv4/ip_forward
        {sys.executable} -E -S {arguments} > log &
        until intact; do sleep 0.2; done
        nft flush ruleset; echo 0 > /proc/sys/net/ipv4/ip_forward
        until intact && grep -q 'which was removed' log; do sleep 0.2; done; cat log
    """
    assert "restored the nftables table ip kube-ha, which was removed" in in_namespaces("sh", "-ec", script)


def test_other_users_cannot_enter_the_volumes_or_read_the_node(tmp_path: Path) -> None:
    volumes, node = (tmp_path / path.lstrip("/") for path in (node_repair.VOLUMES, node_repair.NODE_FILE))
    (volumes / "pvc-1").mkdir(parents=True)
    node.parent.mkdir(exist_ok=True)
    node.write_text("{}")
    after(f"chmod 777 {volumes} {volumes}/pvc-1 && chmod 644 {node}", tmp_path)
    assert [path.stat().st_mode & 0o777 for path in (volumes, volumes / "pvc-1", node)] == [0o700, 0o777, 0o600]
