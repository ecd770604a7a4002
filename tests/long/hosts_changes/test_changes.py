"""Changes to a running cluster: workers, settings, hosts and CAs. The tests run in order, on one cluster."""

from concurrent.futures import ThreadPoolExecutor

import pytest

from kube_ha.node.base.waiting import wait_until
from kube_ha.node.hosts.switch import STEPS
from tests.support.hosts import application, clients
from tests.support.hosts.fixtures import add_three, assert_as_found, leave_out_add_ons

pytestmark = pytest.mark.timeout(3600)

FOUND = {}


def test_up_fails_while_a_firewall_drops_vrrp(cluster):
    add_three(cluster)
    leave_out_add_ons(cluster)
    FOUND["w"] = cluster.add("w", "10.210.2.11", role="worker", group="web").fingerprint()
    cluster.settings["workers"] = [{"name": "web", "labels": {"tier": "front"}}]
    rule = "chain input { type filter hook input priority 0; ip protocol vrrp drop; }"
    for name in "abc":
        cluster[name].inside("nft", f"table ip firewall {{ {rule}; }}")
    assert "a, b, c: these hosts all hold the virtual address" in cluster.up(fails=True).output
    for name in "abc":
        cluster[name].inside("nft", "delete table ip firewall")


def test_up_resumes_and_joins_a_worker_in_another_subnet(cluster):
    cluster.up()
    assert cluster.kubectl("get", "nodes", "--selector=tier=front", "--output=name").split() == ["node/w"]
    application.deploy(cluster)
    application.assert_connected(cluster)
    cluster.pulumi("preview", "--expect-no-changes")


def test_own_settings_reach_all_hosts_without_a_switch(cluster):
    before = cluster.agent("a")["incarnation"]
    cluster.settings["kubelet"] = {"maxPods": 77}
    cluster.up()
    capacities = ("get", "nodes", "--output=jsonpath={.items[*].status.capacity.pods}")
    assert wait_until(lambda: cluster.kubectl(*capacities).split() == ["77"] * 4, 120, 2)
    assert cluster.agent("a")["incarnation"] == before


def test_a_dead_host_moves_to_another_address_and_stops_when_it_returns(cluster):
    old, running = cluster["a"], application.containers(cluster)
    old.unplug()
    cluster.hosts[0]["address"] = "10.210.1.21"
    cluster.site.add("a", "10.210.1.21")
    with clients.writing(cluster):
        output = cluster.up().output
    assert "kube-ha was not removed from 10.210.1.11" in output
    assert "10.210.1.11" not in cluster.etcdctl("b", "member list")
    # The other control plane hosts have switched to a release with the new address, and their pods have kept running.
    assert [application.containers(cluster)[name] for name in "bc"] == [running[name] for name in "bc"]
    members = cluster.etcd_members("b")
    old.plug_in()
    active = "systemctl list-units --plain --no-legend kube-ha-agent* kube-ha-address* kube-ha-store* kubelet*"
    assert wait_until(lambda: old.shell(active) == "", 300, 2), old.shell(active)
    assert wait_until(lambda: old.shell("grep -l kubepods /proc/[0-9]*/cgroup 2>/dev/null || :") == "", 60, 1)
    assert len(cluster.address_holders()) == 1
    old.cut_power()
    cluster.await_healthy()
    assert cluster.etcd_members("b") == members
    application.assert_connected(cluster)


def test_a_switch_resumes_after_a_power_cut_at_every_step(cluster):
    """The switch stops itself at the start of a step. After the power cut, it resumes until the next step."""
    host = cluster["b"]
    source = f"opt/kube-ha/unpacked/{host.shell('cat /opt/kube-ha/current/program').strip()}"
    file, stop = host.root / source / "kube_ha/node/hosts/switch.py", host.root / "stop-at"
    original = file.read_text()
    hook = "[Path('/stopped').touch(), os.sync(), __import__('time').sleep(999)]"
    file.write_text(
        original.replace("step(release)", f"step.__name__ == Path('/stop-at').read_text() and {hook}; step(release)")
    )
    request = '{"method": "switch", "arguments": {}}'
    with clients.writing(cluster):
        for number, step in enumerate(STEPS):
            stop.write_text(step.__name__)
            host.boot() if number else host.shell(f"echo '{request}' | /opt/kube-ha/current/run control")
            assert wait_until((host.root / "stopped").exists, 120, 0.2), step.__name__
            host.cut_power()
            (host.root / "stopped").unlink()
        stop.unlink()
        file.write_text(original)
        host.boot()
        cluster.await_healthy()
    assert not (host.root / "opt/kube-ha/next").is_symlink()


def test_a_ca_rotation_reaches_the_store_and_the_worker_despite_a_power_cut(cluster):
    def authorities():
        return cluster["a"].shell("cat /etc/kube-ha/store/ca.crt"), cluster["w"].shell("cat /etc/kubernetes/pki/ca.crt")

    def switching():
        return next((name for name in "abc" if (cluster[name].root / "opt/kube-ha/next").is_symlink()), None)

    before = authorities()
    with ThreadPoolExecutor() as pool:
        first_step = pool.submit(cluster.cli, "rotate-cas", "--yes")
        victims = []
        assert wait_until(lambda: victims.append(switching()) or victims[-1] or first_step.done(), 900, 0.05)
        cluster[victims[-1]].cut_power()
        cluster[victims[-1]].boot()
        first_step.result()
    for _ in range(2):
        cluster.cli("rotate-cas", "--yes")
    cluster.save_kubeconfig()
    for old, new in zip(before, authorities(), strict=True):
        assert new.count("BEGIN CERTIFICATE") == 1
        assert old.strip() not in new
    assert cluster.nodes() == dict.fromkeys("abcw", "Ready")
    application.assert_connected(cluster)


def test_a_worker_and_a_control_plane_host_are_removed_and_another_is_added(cluster):
    worker, removed = cluster["w"], cluster["c"]
    cluster.remove("w")
    cluster.remove("c")
    cluster.add("d", "10.210.1.14")
    with clients.writing(cluster):
        cluster.up()
    assert cluster.nodes() == dict.fromkeys("abd", "Ready")
    assert cluster.etcd_members("a").keys() == set("abd")
    assert not (removed.root / "opt/kube-ha").exists()
    assert_as_found(worker, FOUND["w"])
    application.assert_connected(cluster)
    assert "stack site: healthy" in cluster.cli("status").output
