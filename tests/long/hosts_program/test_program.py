"""New code of kube-ha reaches hosts without a switch of release. The tests run in order.

One control plane host is the hardest case, because the update also restarts the only member of the store.
"""

import pytest

from kube_ha.node.base.waiting import wait_until
from tests.support.hosts import application
from tests.support.hosts.fixtures import assert_as_found, leave_out_add_ons, use_development_scenario
from tests.support.machines import own_code

pytestmark = pytest.mark.timeout(1500)

UNTOUCHED = "readlink /opt/kube-ha/current; pidof kubelet containerd; pidof kube-apiserver || :"


def programs(cluster):
    return {name: own_code.program_of(cluster[name].shell) for name in "aw"}


def untouched(cluster):
    return [cluster[name].shell(UNTOUCHED) for name in "aw"], application.containers(cluster)


def test_up(cluster):
    use_development_scenario(cluster)
    leave_out_add_ons(cluster)
    cluster.add("a", "10.210.1.11")
    cluster.add("w", "10.210.1.21", role="worker")
    cluster.found = cluster["w"].fingerprint()
    cluster.up()
    application.deploy(cluster)
    application.assert_connected(cluster)


def test_new_code_restarts_no_application(cluster):
    old, before = programs(cluster), untouched(cluster)
    own_code.change(cluster.clone)
    print(f"\nupdate: {cluster.up().seconds:.0f} s")
    (new,) = set(programs(cluster).values())
    assert new not in (None, *old.values())
    assert [cluster[name].shell(own_code.STALE_SERVICES) for name in "aw"] == ["", ""]
    assert untouched(cluster) == before
    cluster.pulumi("preview", "--expect-no-changes")


def test_a_store_that_does_not_start_returns_to_the_old_program(cluster):
    old, before = programs(cluster), untouched(cluster)
    with own_code.broken(cluster.clone, "hosts/__main__.py", "Service(release).run()", "Service(release).rnu()"):
        assert "has no attribute 'rnu'" in " ".join(cluster.up(fails=True).output.split())
        assert wait_until(lambda: programs(cluster) == old, 60, 1), programs(cluster)
    cluster.up()
    assert (programs(cluster), untouched(cluster)) == (old, before)


def test_the_program_survives_a_power_cut_and_leaves_nothing_behind(cluster):
    old = programs(cluster)
    for name in "aw":
        cluster[name].cut_power()
        cluster[name].boot()
    cluster.await_healthy()
    # CoreDNS starts later than the agent, and these checks wait for it.
    cluster.cli("verify")
    application.assert_connected(cluster)
    assert programs(cluster) == old
    cluster.down()
    assert_as_found(cluster["w"], cluster.found)
