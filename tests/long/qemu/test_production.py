"""A production stack on Debian's stock kernel, with cgroup v2. The tests run in order."""

import json

import pytest

from kube_ha.toolchain import cache
from tests.support.qemu.guest import booted, install_qemu

pytestmark = pytest.mark.timeout(10800)

MEMORY_MIB = 14336
SUDO = f"sudo XDG_CACHE_HOME={cache.root().parent}"
JUDGE = """\
import pathlib, sys
from kube_ha.drills.results import store
from tests.support.machines.drilling import assert_invariants
(result,) = store.load(pathlib.Path("/tmp/drills"))[sys.argv[1]]
assert_invariants(result.run)
if tenant := result.run.tenant:
    assert tenant.named_seconds is not None and not tenant.restarted and not tenant.forbidden, tenant
"""


@pytest.fixture(scope="module")
def guest(tmp_path_factory):
    install_qemu()
    with booted(tmp_path_factory.mktemp("guest"), memory_mib=MEMORY_MIB) as running:
        assert running.as_root("stat --file-system --format=%T /sys/fs/cgroup").output == "cgroup2fs\n"
        print(kube_ha(running, "up"))
        yield running


def kube_ha(guest, words, ending=""):
    return guest.as_user(f"{SUDO} bin/kube-ha {words} --stack local {ending}").output


def test_nodes_report_their_own_memory(guest):
    setup = 'eval "$(bin/kube-ha env 2>/dev/null)"; export KUBECONFIG=.state/kubeconfig-local'
    capacities = guest.as_user(f"{setup}\nkubectl get nodes --output=jsonpath={{..capacity.memory}}").output
    assert capacities.split() == ["2Gi", "2Gi", "2Gi", "1Gi"]


def test_applications_work(guest):
    report = json.loads(kube_ha(guest, "verify --json", "2>/dev/null"))
    assert len(report["tested_nodes"]) == 4
    assert [result for result in report["results"] if result["outcome"] != "passed"] == []


@pytest.mark.parametrize("fault", ["leader-kill", "large-objects"])
def test_no_write_is_lost_and_the_cluster_recovers(guest, fault):
    """The drill's own verdict also depends on timings."""
    print(kube_ha(guest, f"drill --fault {fault} --repeat 1 --pace 5 --output /tmp/drills", "|| test $? -le 2"))
    guest.as_user(f"{SUDO} .venv/bin/python -B - {fault} <<'JUDGE'\n{JUDGE}JUDGE")
    kube_ha(guest, "status --wait")
