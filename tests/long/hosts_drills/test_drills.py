"""`kube-ha drill` on three hosts. The tests run in order, on one cluster. `RUNS=5` repeats the drills.

The host c runs Debian 11, whose systemd and base tools are older than those of Ubuntu 22.04 and RHEL 9.
"""

import json
import time

import pytest

from kube_ha.drills.results import store
from kube_ha.node.base.waiting import wait_until
from kube_ha.node.hosts import faults
from kube_ha.toolchain.cache import binary
from tests.support.hosts import application, packages
from tests.support.hosts.fixtures import DEBIAN_13, leave_out_add_ons
from tests.support.hosts.site import PREFIX
from tests.support.machines.drilling import RUNS, assert_invariants

pytestmark = pytest.mark.timeout(3600)

OPTIONS = ("--harm=site", f"--repeat={RUNS}", "--pace=3")


def boots(cluster):
    return sum(cluster[name].boots for name in "abc")


def drill(cluster, output, *options):
    """Run `kube-ha drill`, assert the invariants of every run, and return the faults' names.

    The exit status also judges timings, which a booting host spoils for all hosts on the same processors.
    """
    command = ("bin/kube-ha", "drill", *OPTIONS, *options, f"--output={output}", f"--stack={cluster.name}")
    with cluster.start("ip", "netns", "exec", PREFIX, *command) as process:
        print(process.communicate()[0])
    results = store.load(output)
    for runs in results.values():
        assert len(runs) == RUNS
        for result in runs:
            assert_invariants(result.run)
    return set(results)


def test_up_refuses_a_host_on_which_runc_does_not_start(cluster):
    cluster.add("a", "10.210.1.11")
    cluster.add("b", "10.210.1.12", DEBIAN_13)
    cluster.add("c", "10.210.1.13", "bullseye")
    leave_out_add_ons(cluster)
    # Only a runc that was built from source names a dynamic linker. The official one starts on any host.
    if b"ld-linux" in binary("runc").read_bytes()[:4096]:
        assert "c: runc does not start" in cluster.up(fails=True).output
        cluster["c"].cut_power()
        packages.copy_c_library(cluster["c"].root)
        cluster["c"].boot()
    cluster.up()
    application.deploy(cluster)


def test_a_drill_asks_first_and_refuses_an_unhealthy_cluster(cluster):
    assert "add `--harm site`" in cluster.cli_on_site("drill", fails=True).output
    assert "cannot reach 10.210.1.10:7443" in cluster.cli("drill", "--harm=site", fails=True).output
    cluster["c"].shell("systemctl stop kube-ha-agent")
    assert "c: the agent is not running" in cluster.cli_on_site("drill", "--harm=site", fails=True).output
    cluster["c"].shell("systemctl start kube-ha-agent")
    cluster.await_healthy()


def test_the_default_faults_reboot_no_host(cluster, tmp_path):
    before = boots(cluster)
    assert len(drill(cluster, tmp_path)) == 13
    assert boots(cluster) == before


def test_faults_that_are_named_may_reboot_a_host(cluster, tmp_path):
    before = boots(cluster)
    named = {"leader-kill", "master-power-off"}
    assert drill(cluster, tmp_path, *(f"--fault={name}" for name in named)) == named
    assert boots(cluster) >= before + 2 * RUNS
    assert "cannot restore by itself" in cluster.cli_on_site("drill", *OPTIONS, "--fault=disk-full", fails=True).output


def request(host, method, **arguments):
    line = json.dumps({"method": method, "arguments": arguments})
    assert '{"result": null}' in host.shell(f"echo '{line}' | /opt/kube-ha/current/run control")


@pytest.mark.parametrize("run", range(3))
def test_a_host_that_sends_but_receives_nothing_releases_the_virtual_address(cluster, run):
    (holder,) = cluster.address_holders()
    request(cluster[holder], "cut", how="one-way")
    started = time.monotonic()
    assert wait_until(lambda: cluster.address_holders() not in ([], [holder]), faults.LONGEST_SECONDS / 2, 0.5)
    assert wait_until(lambda: holder not in cluster.address_holders(), faults.LONGEST_SECONDS / 4, 0.1)
    print(f"{holder} released the address after {time.monotonic() - started:.1f} s")
    cluster.kubectl("get", "nodes")
    request(cluster[holder], "end_faults")
    cluster.await_healthy()


def test_faults_end_by_themselves_without_the_workstation(cluster):
    host = cluster["c"]
    request(host, "cut", how="silent")
    request(host, "send_signal", program="kube-scheduler", name="STOP")

    def active():
        return "kube-ha-drill" in host.inside("nft", "list", "tables"), " T" in host.shell("ps -e -o comm=,stat=")

    assert active() == (True, True)
    assert wait_until(lambda: active() == (False, False), 2 * faults.LONGEST_SECONDS, 2)
    cluster.await_healthy()
    application.assert_connected(cluster)
