"""Three of your own servers and a worker are updated from the previous release under load, and go back.

Each attempt of the threat model succeeds on the previous release, and fails after the update. The tests run in order.
"""

import shlex
from contextlib import suppress

import pytest

from kube_ha.local.linux.commands import CommandError
from kube_ha.node.addons.local_storage import FOLDER
from kube_ha.node.base.waiting import wait_until
from kube_ha.node.hosts.layout import WORKER_OBJECTS
from kube_ha.node.hosts.release import JOIN_TOKEN_KEY
from tests.support import releases
from tests.support.hosts import application, clients
from tests.support.hosts.exposed_keys import assert_rotation_ends_exposure
from tests.support.hosts.fixtures import add_three
from tests.support.hosts.site import PREFIX, VIRTUAL
from tests.support.machines.roles import Role

pytestmark = pytest.mark.timeout(2400)

ON_SITE = ("ip", "netns", "exec", PREFIX)
NOBODY = "setpriv --reuid=65534 --regid=65534 --clear-groups"
SEND = """
import contextlib, socket, sys
sender = socket.socket(socket.AF_INET, *{"udp": (socket.SOCK_DGRAM,), "vrrp": (socket.SOCK_RAW, 112)}[sys.argv[1]])
for _ in range(3):
    with contextlib.suppress(PermissionError):
        sender.sendto(bytes(777), (sys.argv[2], 8472))
"""
COUNTER = """table ip test { chain count { type filter hook prerouting priority -300; \
udp dport 8472 udp length 785 counter; ip protocol 112 ip length 797 counter; }; }"""
UNTRACKED = "table ip test { chain out { type filter hook output priority -300; ip protocol 112 notrack; }; }"
ADVERTISE = """
import socket, struct, sys, time
router, source, virtual, *targets = sys.argv[1:]
sender = socket.socket(socket.AF_INET, socket.SOCK_RAW, 112)
for _ in range(100):
    for target in targets:
        head, address = struct.pack("!BBBBH", 0x31, int(router), 254, 1, 100), socket.inet_aton(virtual)
        summed = socket.inet_aton(source) + socket.inet_aton(target) + struct.pack("!HH", 112, 12) + head + address
        checksum = 0xFFFF - sum(struct.unpack("!11H", summed)) % 0xFFFF
        sender.sendto(head + struct.pack("!H", checksum) + address, (target, 0))
    time.sleep(0.02)
"""


@pytest.fixture(scope="module")
def released(cluster):
    add_three(cluster)
    cluster.add("w", "10.210.1.21", role="worker")
    cluster.settings |= {"addOns": {"metricsServer": False}, "networkPolicies": False}
    with releases.own_cache():
        releases.check_out(cluster.clone, releases.PREVIOUS)
        cluster.up()
        application.deploy(cluster)
        application.assert_connected(cluster)
        yield cluster


@pytest.fixture(scope="module")
def token(released):
    return releases.create_data(released)


def switch(cluster, token, commit=None):
    """Check out a release or the working tree, and update the hosts while a client writes."""
    before = {name: cluster[name].shell("readlink /opt/kube-ha/current") for name in "abcw"}
    releases.check_out(cluster.clone, commit)
    with clients.writing(cluster):
        cluster.up()
    assert all(cluster[name].shell("readlink /opt/kube-ha/current") != old for name, old in before.items())
    assert cluster.nodes() == dict.fromkeys("abcw", "Ready")
    cluster.kubectl("rollout", "status", "daemonset/kube-proxy", "--namespace=kube-system", "--timeout=300s")
    releases.assert_data(cluster, token, ON_SITE)
    application.assert_connected(cluster)


def arrives(target, send):
    """Return whether `send()` brings test packets to the server `target`."""
    target.inside("nft", COUNTER)
    try:
        send()
        return wait_until(lambda: "packets 3" in target.inside("nft", "list table ip test"), 3, 0.2)
    finally:
        target.inside("nft", "delete table ip test")


def from_a_pod(cluster, target, protocol):
    pod = application.pods(cluster)["w"]["metadata"]["name"]
    command = application.python("/userland", "-c", SEND, protocol, target.address)
    return arrives(target, lambda: cluster.kubectl("exec", pod, "--", *command))


def from_a_user(cluster, target, user=NOBODY):
    return arrives(target, lambda: cluster["w"].shell(f"{user} python3 -c {shlex.quote(SEND)} udp {target.address}"))


def a_worker_moves_the_address(cluster):
    router = cluster["a"].shell("awk '/virtual_router_id/ { print $2 }' /etc/kube-ha/address.conf").strip()
    before = {name: cluster[name].shell("journalctl -u kube-ha-address | grep -c Entering") for name in "abc"}
    targets = " ".join(cluster[name].address for name in "abc")
    cluster["w"].inside("nft", UNTRACKED)
    cluster["w"].shell(f"python3 -c {shlex.quote(ADVERTISE)} {router} {cluster['w'].address} {VIRTUAL} {targets}")
    cluster["w"].inside("nft", "delete table ip test")
    assert wait_until(lambda: len(cluster.address_holders()) == 1, 60, 1)
    return before != {name: cluster[name].shell("journalctl -u kube-ha-address | grep -c Entering") for name in "abc"}


def a_user_lists_the_volumes(cluster):
    cluster["w"].shell(f"mkdir -p {FOLDER}")
    with suppress(CommandError):
        return cluster["w"].shell(f"{NOBODY} ls {FOLDER}") is not None
    return False


def the_token_takes_another_name(cluster):
    token = cluster["w"].shell(f"cat {WORKER_OBJECTS}/{JOIN_TOKEN_KEY}")
    role = Role(cluster, {"token": token}, ON_SITE)
    return role.gets_certificate(lambda: cluster["a"].shell("journalctl -u 'kube-ha-*' -n 300"), "a")


def attempts(cluster, target):
    """Give each round its own target. VRRP has no ports, so conntrack admits only one flow between two addresses."""
    return {
        "VXLAN from a pod": from_a_pod(cluster, target, "udp"),
        "VXLAN from a user": from_a_user(cluster, target),
        "VRRP from a pod": from_a_pod(cluster, target, "vrrp"),
        "volumes": a_user_lists_the_volumes(cluster),
        "join token": the_token_takes_another_name(cluster),
        "VRRP from a worker": a_worker_moves_the_address(cluster),
    }


def test_the_previous_release_allows_every_attempt(released):
    assert [name for name, succeeded in attempts(released, released["a"]).items() if not succeeded] == []


def test_the_update_keeps_the_data_and_the_applications(released, token):
    switch(released, token)
    released.cli("verify")


def test_every_attempt_now_fails(released):
    assert [name for name, succeeded in attempts(released, released["b"]).items() if succeeded] == []
    assert from_a_user(released, released["b"], user=""), "the test would notice a packet"


def test_a_user_still_reaches_pods_on_other_hosts(released):
    address = application.pods(released)["a"]["status"]["podIP"]
    assert released["w"].shell(f"{NOBODY} curl -sS --max-time 10 http://{address}:8080").split()[0] == "a"


def test_a_user_cannot_read_keys_and_a_worker_cannot_read_the_store(released):
    readable = (
        f"{NOBODY} grep -rls 'PRIVATE KEY-----' /etc/kubernetes /etc/kube-ha /var/lib/kubelet /var/lib/kube-ha/store"
    )
    assert released["a"].shell(f"{readable.removeprefix(NOBODY)} || true")
    assert released["a"].shell(f"{readable} /opt/kube-ha/current/release.json || true") == ""
    for port, path in ((2389, "version"), (2391, "time")):
        with pytest.raises(CommandError, match=r"curl: \((35|55|56|16)\)"):
            released["w"].shell(f"curl -sSk --max-time 10 https://{released['a'].address}:{port}/{path}")


def test_the_previous_release_takes_the_cluster_back(released, token):
    switch(released, token, releases.PREVIOUS)


def test_a_rotation_replaces_the_exposed_keys_and_the_previous_release_then_refuses_the_stack(released, token):
    assert_rotation_ends_exposure(released, lambda: switch(released, token), releases.PREVIOUS)
