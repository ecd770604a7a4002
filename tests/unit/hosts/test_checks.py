import pytest

from kube_ha.hosts import checks
from kube_ha.hosts.facts import Facts
from tests.support.hosts.stacks import host, settings

UID = "0123456789abcdef"
GOOD = {
    "hostname": "A",
    "architecture": "x86_64",
    "kernel": "6.1.0-28-amd64",
    "machine_id": "1",
    "memory_kib": 3_900_000,
    "systemd": True,
    "addresses": ["127.0.0.1/8", "192.0.2.97/24"],
    "routes": ["default", "192.0.2.0/24", "10.0.0.0/8"],
    "resolver_file": "/etc/resolv.conf",
    "name_servers": ["192.0.2.53"],
    "has_default_route": True,
    "free_kib": ["/opt 20000000", "/var/lib 20000000"],
    "used_ports": ["tcp/22", "udp/6443"],
}


def problems(uid="", device=None, **facts):
    stack = settings(hosts=[host("a", etcdDevice=device), host("b"), host("c")])
    return list(checks.problems(stack, uid, {"a": Facts(**{**GOOD, **facts})}))


def test_a_fresh_server_has_no_problem():
    assert problems() == []
    assert problems(device="/dev/sdb", device_content="") == []


@pytest.mark.parametrize(
    ("facts", "fix"),
    [
        ({"hostname": "debian"}, "hostnamectl set-hostname a"),
        ({"systemd": False}, "does not run systemd"),
        ({"architecture": "armv7l"}, "x86_64 or aarch64"),
        ({"kernel": "4.18.0-553.el8"}, "5.13 or newer"),
        ({"missing_programs": ["ip"]}, "apt-get install iproute2"),
        ({"missing_programs": ["tar", "sysctl"], "distribution": "rocky rhel"}, "`dnf install procps-ng tar`"),
        ({"missing_modules": ["br_netfilter"], "distribution": "almalinux rhel"}, "dnf install kernel-modules-extra-"),
        ({"missing_modules": ["vxlan"], "distribution": "ubuntu debian"}, "apt-get install linux-modules-extra-"),
        ({"disabled_modules": ["overlay"]}, "grep -rs overlay /etc/modprobe.d"),
        ({"fapolicyd_blocks": True}, "fagenrules --load"),
        ({"name_servers": ["192.0.2.53", "::1"]}, "own resolver ::1"),
        ({"selinux": "1"}, "setenforce 0"),
        ({"memory_kib": 2_000_000}, "needs 3500 MiB"),
        ({"clock_offset": -400}, "by 400 s"),
        ({"addresses": ["192.0.2.5/24"]}, "Set `address` to one of: 192.0.2.5"),
        ({"addresses": ["192.0.2.97/28"]}, "outside the host's subnet 192.0.2.96/28"),
        ({"addresses": ["192.0.2.97/24", "192.0.2.10/24"]}, "already has the virtual address"),
        ({"addresses": ["192.0.2.97/24", "10.96.3.4/24"]}, "network.serviceCidr (10.96.0.0/16) overlaps"),
        ({"routes": ["10.244.7.0/24"]}, "network.podCidr (10.244.0.0/16) overlaps"),
        ({"rival_units": ["docker"], "used_paths": ["/etc/rancher"]}, "docker.service, /etc/rancher"),
        ({"used_ports": ["tcp/2379", "udp/8472"]}, "in use: tcp/2379, udp/8472"),
        ({"free_kib": ["/var/lib 2097152"]}, "/var/lib has 2.0 GiB free"),
        ({"owner": "ffff a 192.0.2.97 control-plane"}, "already a of the kube-ha cluster ffff"),
        ({"uid": UID, "owner": f"{UID} b 192.0.2.97 worker"}, "already b of the kube-ha cluster"),
        ({"device": "/dev/sdb"}, "is not a block device"),
        ({"device": "/dev/sdb", "device_content": "gpt"}, "contains gpt"),
        ({"uid": UID, "device": "/dev/sdb", "device_content": "ext4 kha-ffffffffffff"}, "not this cluster's"),
    ],
)
def test_each_problem_names_the_host_and_the_fix(facts, fix):
    (problem,) = problems(**facts)
    assert problem.startswith("a: ")
    assert fix in problem


def test_what_the_cluster_itself_has_installed_is_no_problem():
    own = {"owner": f"{UID} a 192.0.2.97 control-plane", "device_content": "ext4 kha-0123456789ab"}
    running = {"rival_units": ["kubelet"], "used_ports": ["tcp/6443"], "routes": ["10.244.0.0/16"]}
    assert problems(UID, "/dev/sdb", **own, **running) == []


def test_a_condition_that_refuses_a_new_host_only_warns_about_a_running_host():
    facts = {"owner": f"{UID} a 192.0.2.97 control-plane", "name_servers": []}
    assert problems(UID, **facts) == []
    (warning,) = checks.running_host_warnings(settings(), UID, {"a": Facts(**{**GOOD, **facts})})
    assert warning.startswith("a: /etc/resolv.conf has no name server")


def test_a_route_that_covers_the_services_replaces_the_default_route():
    assert problems(has_default_route=False) == []
    assert "no route to the Service range" in problems(has_default_route=False, routes=["192.0.2.0/24"])[0]


def test_clones_are_refused():
    facts = {name: Facts(**{**GOOD, "hostname": name, "addresses": [f"192.0.2.{ord(name)}/24"]}) for name in "ab"}
    (problem,) = checks.problems(settings(), "", facts)
    assert problem.startswith("a, b: these hosts have the same /etc/machine-id")


def test_facts_are_read_despite_a_login_banner_and_a_slow_connection():
    output = "Welcome to a!\n\nhostname a\narchitecture x86_64\nkernel 6.1\nmemory_kib 1\nowner \nroutes x\nroutes y\n"
    facts = Facts.parse(f"{output}time 1050\n", started=1000.5, ended=1100)
    assert (facts.clock_offset, facts.owner, facts.routes, facts.device_content) == (0, "", ["x", "y"], None)
    assert Facts.parse(f"{output}time 900\n", started=1000.5, ended=1100).clock_offset == -100


@pytest.mark.parametrize(
    ("module", "changes", "is_needed"),
    [
        ("nft_queue", {}, True),
        ("nfnetlink_queue", {}, True),
        ("nft_queue", {"allowSubstitutes": True}, True),
        ("nft_queue", {"networkPolicies": False}, False),
        ("nft_queue", {"networkPlugin": "none"}, False),
        ("xt_NFQUEUE", {}, False),
        ("xt_NFQUEUE", {"allowSubstitutes": True}, True),
    ],
)
def test_queue_modules_are_needed_only_to_enforce_network_policies(module, changes, is_needed):
    found = list(checks.problems(settings(**changes), "", {"a": Facts(**GOOD, missing_modules=[module])}))
    assert len(found) == is_needed
    assert all(f"lacks: {module}." in problem and "networkPolicies: false" in problem for problem in found)
