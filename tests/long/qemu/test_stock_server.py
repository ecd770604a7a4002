"""`cloud: hosts` on a server with Debian's stock kernel: cgroup v2, loadable modules, AppArmor, swap and vmxnet3.

The server is a QEMU guest, and this machine is the workstation. The tests run in order.
"""

import socket
import threading
import time
from types import SimpleNamespace

import pytest

from kube_ha.toolchain.cache import binary
from tests.support.hosts import application, site
from tests.support.hosts.cluster import HostsCluster
from tests.support.hosts.fixtures import use_development_scenario
from tests.support.machines import clone as clones
from tests.support.qemu import server
from tests.support.qemu.guest import SLOWDOWN, booted, install_qemu

pytestmark = pytest.mark.timeout(5400)

SYSCTLS = "net.ipv4.ip_forward vm.panic_on_oom fs.inotify"
STATE = f"ls -A /opt /etc/systemd/system /var/lib; ip -brief link; ip route; sysctl {SYSCTLS}"


class GuestCluster(HostsCluster):
    hang_seconds = 4500

    def __init__(self, guest, folder, api_port):
        super().__init__(SimpleNamespace(config=folder / "ssh_config"), folder / "kube-ha")
        self.guest, self.api_port = guest, api_port
        use_development_scenario(self)

    def __getitem__(self, name):
        return self

    def shell(self, script):
        return self.guest.as_root(f"PATH=/opt/kube-ha/bin:{site.PATH}\n{script}").output

    def kubectl(self, *words, fails=False):
        forwarded = (f"--server=https://127.0.0.1:{self.api_port}", f"--tls-server-name={server.ADDRESS}")
        # kubectl waits 32 s for the API's schema, but by this machine's clock, which is not slowed.
        options = (f"--kubeconfig={self.kubeconfig}", f"--request-timeout={32 * SLOWDOWN}s", *forwarded)
        return self.run(binary("kubectl"), *options, *words, fails=fails).output


def free_port():
    with socket.create_server(("127.0.0.1", 0)) as listener:
        return listener.getsockname()[1]


def keep_time(guest, stopped):
    """Step the guest's slowed clock, as NTP would. Certificates need the right time."""
    while not stopped.wait(5):
        guest.as_root(f"date --set=@{time.time():.0f}")


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    install_qemu()
    folder, ssh_port, api_port = tmp_path_factory.mktemp("server"), free_port(), free_port()
    clones.make(folder / "kube-ha")
    (folder / "ssh_config").write_text(f"User {site.USER}\nIdentityFile {folder}/id\n")
    forwards = f"hostfwd=tcp:127.0.0.1:{ssh_port}-:22,hostfwd=tcp:127.0.0.1:{api_port}-:6443"
    with booted(folder, server, f"user,model=vmxnet3,restrict=on,{forwards}") as guest:
        cluster, stopped = GuestCluster(guest, folder, api_port), threading.Event()
        key = server.set_up(guest, "a", site.new_key(folder / "id"))
        cluster.hosts = [{"name": "a", "address": server.ADDRESS, "ssh": f"127.0.0.1:{ssh_port}", "hostKey": key}]
        cluster.found = cluster.shell(STATE)
        clock = threading.Thread(target=keep_time, args=(guest, stopped))
        clock.start()
        yield cluster
        stopped.set()
        clock.join()


def test_the_preview_refuses_a_kernel_without_a_module_that_pods_need(cluster):
    modules = " ".join(cluster.shell("modinfo --filename br_netfilter nft_queue").split())
    cluster.shell(f"tar -cPf /root/modules.tar --remove-files {modules}; depmod")
    assert "the running kernel lacks: br_netfilter, nft_queue." in cluster.up(fails=True).output
    cluster.shell("tar -xPf /root/modules.tar; depmod")


def test_up_gives_a_cluster_that_runs_applications(cluster):
    print(cluster.shell("uname -r"))
    assert cluster.shell("stat --file-system --format=%T /sys/fs/cgroup").strip() == "cgroup2fs"
    assert "applications work" in cluster.up(KUBE_HA_TIMEOUT_FACTOR=str(SLOWDOWN)).output
    assert cluster.nodes() == {"a": "Ready"}
    application.deploy(cluster)
    application.assert_connected(cluster)
    assert "kubepods-besteffort.slice" in cluster.shell("ls /sys/fs/cgroup/kubepods.slice")
    assert "vxlan" in cluster.shell("cut -d ' ' -f 1 /proc/modules").split()
    assert "/swap" in cluster.shell("cat /proc/swaps")
    assert cluster.shell("sysctl -n fs.inotify.max_user_instances").strip() == "8192"
    # The line would be repeated every 30 s if the change had no effect.
    assert cluster.shell("journalctl --unit=kube-ha-network").count("switched off checksum offloading") == 1


def test_the_kernel_would_kill_applications_first_and_etcd_and_the_agent_last(cluster):
    def score(pattern):
        return int(cluster.shell(f"cat /proc/$(pgrep --oldest --full '{pattern}')/oom_score_adj"))

    etcd, agent = score("^/opt/kube-ha/bin/etcd "), score("kube_ha[.]node[.]agent run$")
    assert etcd < agent < score("^kube-apiserver ") < 0 < score("socketserver[.]Threading")


def test_destroy_leaves_the_server_as_found(cluster):
    cluster.down()
    assert cluster.shell(STATE) == cluster.found
    assert cluster.shell("ps -e -o comm= | grep -E 'kube|containerd|etcd|python|pause' || :") == ""
