"""The README's commands on Debian's stock kernel: cgroup v2, loadable modules, swap, and a user with sudo.

Run with `make test-long GROUP=qemu`. The guest is emulated in software, with slowed clocks.
"""

import json
import shlex

import pytest

from kube_ha.local.linux import host_kernel
from kube_ha.toolchain import cache
from tests.support.machines import pods
from tests.support.qemu.guest import booted, install_qemu

pytestmark = pytest.mark.timeout(5400)

STACK = "STACK=local-development"
SUDO = f"sudo make XDG_CACHE_HOME={cache.root().parent} {STACK}"
WORKER = "worker-general-1"
ENDED = "{.status.containerStatuses[0].state.terminated.reason}"
SETTINGS = "sysctl kernel.keys kernel.panic kernel.panic_on_oops kernel.core_pattern kernel.pid_max vm fs.inotify"

CLIENT = """\
import sys, time, urllib.request
while True:
    try:
        print("status", urllib.request.urlopen(sys.argv[1], timeout=20).status)
        break
    except OSError as error:
        print(error, flush=True)
        time.sleep(5)
print("limit", open("/sys/fs/cgroup/memory.max").read())
"""


@pytest.fixture(scope="module")
def guest(tmp_path_factory):
    install_qemu()
    with booted(tmp_path_factory.mktemp("guest")) as running:
        yield running


def kubectl(guest, *words):
    """Run kubectl as the README says: without sudo."""
    setup = 'eval "$(make -s env 2>/dev/null)"; export KUBECONFIG=.state/kubeconfig-local-development'
    return guest.as_user(f"{setup}\nkubectl {shlex.join(words)}").output


def run_pod(guest, name, spec):
    spec["containers"][0]["resources"] = {"limits": {"memory": "128Mi"}}
    overrides = json.dumps({"spec": {"nodeName": WORKER, "restartPolicy": "Never", **spec}})
    kubectl(guest, "run", name, "--image=none", f"--overrides={overrides}")


def test_guest_has_cgroup_v2_and_a_modular_kernel(guest):
    assert guest.as_root("stat --file-system --format=%T /sys/fs/cgroup").output == "cgroup2fs\n"
    guest.as_root("test ! -e /proc/config.gz; test ! -e /proc/sys/net/bridge")


def test_up_without_sudo_reports_only_that_it_needs_root(guest):
    output = guest.as_user(f"make up {STACK}", fails=True).output
    assert output.count("fix:") == 1
    assert "fix: sudo bin/kube-ha up --stack local-development" in output


def test_a_slow_disk_is_slow_until_it_is_healed(guest):
    tests = "tests/integration/drills/clouds/test_disk.py tests/integration/local/linux/test_cgroups.py"
    result = guest.as_user(f"sudo .venv/bin/python -B -m pytest -q -p no:cacheprovider --noconftest {tests}")
    assert "skipped" not in result.output


def test_cluster_runs_pods_and_down_restores_the_host(guest):
    before = guest.as_root(f"{SETTINGS} 2>/dev/null").output
    up = guest.as_user(f"{SUDO} up")
    print(f"{up.output}\nmake up took {up.seconds:.0f} s")
    kubectl(guest, "wait", "--for=condition=Ready", "node/master-1", f"node/{WORKER}", "--timeout=600s")
    assert guest.as_user("find . -user root").output == ""

    # The pods mount their machine's Python, which the stack's level `baseline` forbids.
    kubectl(guest, "label", "namespace/default", "pod-security.kubernetes.io/enforce=privileged")
    run_pod(guest, "web", pods.python_spec("-m", "http.server", "8080"))
    kubectl(guest, "expose", "pod/web", "--port=80", "--target-port=8080")
    address = kubectl(guest, "get", "service/web", "--output=jsonpath={.spec.clusterIP}")
    run_pod(guest, "client", pods.python_spec("-c", CLIENT, f"http://{address}/"))
    kubectl(guest, "wait", f"--for=jsonpath={ENDED}", "pod/client", "--timeout=1200s")
    assert kubectl(guest, "logs", "client").split()[-4:] == ["status", "200", "limit", str(128 << 20)]
    assert kubectl(guest, "get", "pod/client", f"--output=jsonpath={ENDED}") == "Completed"

    assert guest.as_root("sysctl -n kernel.panic").output == "10\n", "the kubelet no longer changes the host"
    guest.as_user(f"{SUDO} down")
    assert guest.as_root(f"{SETTINGS} 2>/dev/null").output == before
    guest.as_root(f"test ! -e /sys/fs/cgroup/kube-ha; test ! -e {host_kernel.SAVED}")
