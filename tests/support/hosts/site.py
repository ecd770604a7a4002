"""A small data centre on this machine: plain Debian servers with a real sshd, behind a bastion.

    workstation -- bastion -- segment 10.210.1.0/24: servers, and the virtual address
                           `- segment 10.210.2.0/24: servers in another rack

The bastion routes between the two segments, but not to the workstation, so the servers have no way out. The servers
are systemd-nspawn containers. They have no Python, no nftables, no cloud-init and no user data.
"""

import os
import re
import shutil
import signal
import stat
import subprocess
import threading
import uuid
from contextlib import suppress
from pathlib import Path

from kube_ha.local.linux import cgroups, disks, host_kernel, netns, volumes
from kube_ha.local.linux.commands import run
from kube_ha.local.linux.processes import arguments, children
from kube_ha.node.base.waiting import wait_until
from kube_ha.toolchain.image import debian, stage
from kube_ha.toolchain.image.command import chroot_command
from tests.support.toolchain.cached import built_once

PREFIX = "kha-site"
ROOT = Path("/var/lib/kube-ha/site")
WORKSTATION, BASTION = "10.210.0.1", "10.210.0.2"
NETWORK = "10.210.0.0/16"
VIRTUAL = "10.210.1.10"
USER = "admin"
PACKAGES = ("systemd", "systemd-sysv", "dbus", "openssh-server", "sudo", "iproute2", "procps", "kmod", "e2fsprogs")
SERVICES = (
    "firewalld",
    "ufw",
    "nftables",
    "fail2ban",
    "python3-systemd",
    "network-manager",
    "systemd-resolved",
    "dnsmasq",
)
"""Packages that many real servers have. A server that is installed with them starts with all their units disabled."""
SERVICE_UNITS = (
    "firewalld", "ufw", "nftables", "fail2ban", "NetworkManager", "NetworkManager-wait-online",
    "systemd-resolved", "dnsmasq",
)  # fmt: skip
REBOOTED = 133
"""Exit code of systemd-nspawn when its container asks for a reboot."""
PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
INCIDENTAL = re.compile(
    r"etc/(passwd-|group-|shadow-|gshadow-|\.pwd\.lock)|var/log/(wtmp|lastlog|faillog).*|.*/\.sudo_as_admin.*"
)
"""Backups that `useradd` and `userdel` write, and the records of logins."""


def system(suite, packages=PACKAGES):
    """Return the root file system of a freshly installed server, which is built once and kept in the cache."""

    def build(root):
        debian.bootstrap(root, packages, suite=suite)
        run(*map(str, chroot_command(root, "useradd", "--create-home", "--password=*", USER)))
        (root / "etc/sudoers.d/admin").write_text(f"{USER} ALL=(ALL) NOPASSWD: ALL\n")
        (root / "etc/resolv.conf").unlink(missing_ok=True)
        (root / "etc/resolv.conf").write_text("nameserver 192.0.2.53\n")

    return built_once(f"servers/{suite}-{stage.fingerprint({'packages': packages})}", build)


def new_key(path):
    for old in (path, Path(f"{path}.pub")):
        old.unlink(missing_ok=True)
    run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", str(path))
    return Path(f"{path}.pub").read_text().strip()


class Server:
    def __init__(self, site, name, address, suite="bookworm", packages=()):
        self.site, self.name, self.address, self.suite = site, name, address, suite
        self.packages, self.other_ports = packages, []
        self.boots, self.fails_to_boot = 0, False
        self.configure_network = self.configure_statically
        """Function that sets up the interfaces before each boot. A server with its own network manager needs none."""
        self.label = f"{PREFIX}-{address.replace('.', '-')}"
        self.root, self.port = ROOT / self.label, f"p{address.removeprefix('10.210.')}"
        self.container = None

    def install(self):
        """Erase the server and install Debian, with a new host key. The user records that key in known_hosts."""
        self.cut_power()
        shutil.rmtree(self.root, ignore_errors=True)
        run("cp", "--archive", "--reflink=auto", str(system(self.suite, (*PACKAGES, *self.packages))), str(self.root))
        if self.packages:
            run("systemctl", f"--root={self.root}", "disable", "--quiet", *SERVICE_UNITS)
        # Debian's daily jobs, such as apt-daily, would write files at random times between two fingerprints.
        for timer in self.root.glob("etc/systemd/system/timers.target.wants/*"):
            timer.unlink()
        (self.root / "etc/hostname").write_text(f"{self.name}\n")
        (self.root / "etc/hosts").write_text(f"127.0.0.1 localhost\n127.0.1.1 {self.name}\n")
        (self.root / "etc/machine-id").unlink(missing_ok=True)
        (self.root / "etc/machine-id").write_text(f"{uuid.uuid4().hex}\n")
        for key in self.root.glob("etc/ssh/ssh_host_*"):
            key.unlink()
        self.host_key = new_key(self.root / "etc/ssh/ssh_host_ed25519_key")
        (self.root / f"home/{USER}/.ssh").mkdir()
        (self.root / f"home/{USER}/.ssh/authorized_keys").write_text(self.site.public_key)
        self.site.write_known_hosts()
        self.boot()

    def boot(self):
        self.connect()
        command = [
            "systemd-nspawn", "--quiet", "--boot", "--register=no", "--keep-unit", "--settings=no",
            f"--directory={self.root}", f"--machine={self.label}",
            f"--hostname={(self.root / 'etc/hostname').read_text().strip()}",
            f"--network-namespace-path={netns.path(self.label)}", "--capability=all", "--bind=/dev/kmsg",
            "--resolv-conf=off", "--link-journal=no", "--console=read-only",
            "--system-call-filter=bpf keyctl perf_event_open add_key",
            # Debian 13's systemd needs this on a host with cgroup v1.
            "SYSTEMD_CGROUP_ENABLE_LEGACY_FORCE=1",
        ]  # fmt: skip
        groups = [str(file) for file in cgroups.create(self.label, 4096)]
        cgroups.set_idle_priority(self.label, only_idle=False)
        with (ROOT / f"{self.label}.log").open("ab") as console:
            self.container = subprocess.Popen(
                ["sh", "-c", cgroups.JOIN, "sh", *groups, "--", *command],
                stdin=subprocess.DEVNULL, stdout=console, stderr=subprocess.STDOUT, start_new_session=True,
                # On a real server, all of /proc/sys/net can be written.
                env={**os.environ, "SYSTEMD_NSPAWN_API_VFS_WRITABLE": "network"},
            )  # fmt: skip
        self.boots += 1
        threading.Thread(target=self.follow_reboot, args=(self.container,), daemon=True).start()
        assert wait_until(self.accepts_logins, 120, 0.1), f"{self.name} did not boot"
        cgroups.show_memory_limit(self.label)
        # An ARP request from before the boot would fail the bastion's next connection when it times out.
        self.site.ip("neighbour", "flush", "to", self.address)

    def accepts_logins(self):
        """Return whether sshd listens and systemd admits users. Debian 12 starts the two in either order."""
        return ":22 " in self.inside("ss", "-Hltn") and not Path(f"/proc/{self.init}/root/run/nologin").exists()

    def follow_reboot(self, container):
        """Do what the firmware does when the system asks for a reboot."""
        if container.wait() == REBOOTED and self.container is container:
            self.cut_power()
            if not self.fails_to_boot:
                self.boot()

    def connect(self):
        """Give the server a new network stack, as a boot does."""
        self.disconnect()
        segment = self.address.split(".")[2]
        netns.add(self.label)
        self.site.ip("link", "add", self.port, "type", "veth", "peer", "bond0", "netns", self.label)
        self.site.ip("link", "set", self.port, "master", f"rack{segment}", "up")
        mac = "02:00:" + bytes(map(int, self.address.split("."))).hex(":")
        self.inside("ip", "link", "set", "bond0", "address", mac, "up")
        self.configure_network()

    def configure_statically(self):
        self.inside("ip", "address", "add", f"{self.address}/24", "dev", "bond0")
        self.inside("ip", "route", "add", "default", "via", f"10.210.{self.address.split('.')[2]}.1")

    def disconnect(self):
        for port in (self.port, *self.other_ports):
            subprocess.run(["ip", "-n", PREFIX, "link", "delete", port], capture_output=True, check=False)
        netns.remove(self.label)

    def inside(self, *command):
        """Run one of this machine's own programs in the server's network."""
        return run("ip", "netns", "exec", self.label, *command)

    @property
    def init(self):
        return next(pid for pid in children(self.container.pid) if "nspawn" not in "".join(arguments(pid)[:1]))

    def shell(self, script):
        """Run a script as root on the server, as if at its console."""
        enter = ("nsenter", f"--target={self.init}", "--mount", "--uts", "--ipc", "--net", "--pid", "--")
        return run(*enter, "env", "-i", f"PATH=/opt/kube-ha/bin:{PATH}", "sh", "-ec", script)

    def attach_disk(self, path):
        """Add a blank disk of 4 GiB, until the next boot."""
        file = ROOT / f"{self.label}.disk"
        volumes.create(file, 4096)
        device = run("losetup", "--find", "--show", str(file)).strip()
        os.mknod(f"/proc/{self.init}/root{path}", stat.S_IFBLK | 0o600, Path(device).stat().st_rdev)

    def unplug(self):
        """Pull the network cable. Packets vanish without an error."""
        self.site.ip("link", "set", self.port, "nomaster")

    def plug_in(self):
        self.site.ip("link", "set", self.port, "master", f"rack{self.address.split('.')[2]}")

    def cut_power(self):
        if self.container is None:
            return
        # Unplug first, because the kernel would otherwise close the server's connections in an orderly way.
        self.unplug()
        with suppress(StopIteration, ProcessLookupError, FileNotFoundError):
            os.kill(self.init, signal.SIGKILL)
        with suppress(subprocess.TimeoutExpired):
            self.container.wait(20)
        self.container.kill()
        self.container.wait()
        self.container = None
        self.disconnect()
        remove_remains(self.label)

    def fingerprint(self):
        """Return the server's files, mounts, services and network settings, without what every server writes."""
        skipped = ("var/log/journal", "var/cache", "var/lib/systemd", "var/lib/sudo", "var/tmp", "tmp", "run", "dev")
        found = {
            "mounts": self.shell(
                "cut -d ' ' -f 2 /proc/self/mounts | grep -E '^/(var|opt|run/(containerd|netns))' || :"
            ),
            "units": self.shell("systemctl list-units --all --plain --no-legend 'kube*.service' 'containerd*'"),
            "processes": self.shell("ps -e -o comm= | grep -E 'kube|containerd|etcd|haproxy|keepalived|python' || :"),
            "addresses": re.findall(r"inet \S+", self.inside("ip", "address")),
            "routes": self.inside("ip", "route"),
            "rules": self.inside("nft", "list", "ruleset"),
            "settings": self.inside("sysctl", "net.ipv4.ip_forward", "net.ipv4.tcp_retries2", "net.ipv4.conf.all"),
        }
        for folder, folders, names in os.walk(self.root):
            here = Path(folder).relative_to(self.root)
            folders[:] = [name for name in folders if str(here / name) not in skipped]
            found |= {str(here / name): None for name in folders}
            for path in (Path(folder, name) for name in names if not INCIDENTAL.fullmatch(str(here / name))):
                is_system = here.parts[:1] == ("usr",) or path.is_symlink() or not path.is_file()
                found[str(here / path.name)] = path.lstat().st_size if is_system else path.read_bytes()
        return found


def remove_remains(label):
    cgroups.remove(label)
    for folder in ("propagate", "unix-export", ""):
        disks.sweep(Path("/run/systemd/nspawn", folder, label))


class Site:
    def __init__(self):
        self.servers = {}
        self.sshd = None
        self.config = ROOT / "ssh_config"

    def open(self):
        self.close()
        ROOT.mkdir(parents=True)
        host_kernel.prepare()
        netns.add(PREFIX)
        run("ip", "link", "add", PREFIX, "type", "veth", "peer", "uplink", "netns", PREFIX)
        run("ip", "address", "add", f"{WORKSTATION}/30", "dev", PREFIX)
        run("ip", "link", "set", PREFIX, "up")
        # Keep the workstation's direct attempts from leaving this machine.
        run("ip", "route", "replace", "unreachable", NETWORK)
        self.ip("address", "add", f"{BASTION}/30", "dev", "uplink")
        self.ip("link", "set", "uplink", "up")
        for segment in (1, 2):
            self.ip("link", "add", f"rack{segment}", "address", f"02:01:00:00:00:0{segment}", "up", "type", "bridge")
            self.ip("address", "add", f"10.210.{segment}.1/24", "dev", f"rack{segment}")
        self.inside("sysctl", "-qw", "net.ipv4.ip_forward=1", "net.ipv4.conf.uplink.forwarding=0")
        self.ip("rule", "add", "from", "10.210.1.0/24", "to", WORKSTATION, "blackhole")
        self.ip("rule", "add", "from", "10.210.2.0/24", "to", WORKSTATION, "blackhole")
        self.public_key = new_key(ROOT / "id")
        self.start_bastion()
        self.config.write_text(
            f"Host bastion\n  HostName {BASTION}\nHost 10.210.1.* 10.210.2.*\n  ProxyJump bastion\n"
            f"Host *\n  User {USER}\n  IdentityFile {ROOT}/id\n  UserKnownHostsFile {ROOT}/known_hosts\n"
        )

    def start_bastion(self):
        """Run the sshd of a fresh Debian in the router's network."""
        root = ROOT / "bastion"
        run("cp", "--archive", "--reflink=auto", str(system("bookworm")), str(root))
        self.bastion_key = new_key(root / "etc/ssh/ssh_host_ed25519_key")
        (root / f"home/{USER}/.ssh").mkdir()
        (root / f"home/{USER}/.ssh/authorized_keys").write_text(self.public_key)
        (root / "run/sshd").mkdir(exist_ok=True)
        sshd = ["chroot", root, "/usr/sbin/sshd", "-D", "-oUsePAM=no", "-oHostKey=/etc/ssh/ssh_host_ed25519_key"]
        self.sshd = subprocess.Popen(["ip", "netns", "exec", PREFIX, *sshd], start_new_session=True)
        assert wait_until(lambda: ":22 " in self.inside("ss", "-Hltn"), 60, 0.1), "the bastion did not start"

    def write_known_hosts(self):
        keys = {server.address: getattr(server, "host_key", "") for server in self.servers.values()}
        lines = (f"{address} {key}\n" for address, key in {BASTION: self.bastion_key, **keys}.items() if key)
        (ROOT / "known_hosts").write_text("".join(lines))

    def add(self, name, address, suite="bookworm", packages=()):
        server = self.servers[address] = Server(self, name, address, suite, packages)
        server.install()
        return server

    def ip(self, *words):
        return run("ip", "-n", PREFIX, *words)

    def inside(self, *command):
        """Run a program on the bastion's network, from which all servers can be reached."""
        return run("ip", "netns", "exec", PREFIX, *map(str, command))

    def close(self):
        """Remove the site, also one that a killed run has left."""
        for server in self.servers.values():
            server.cut_power()
        self.servers = {}
        subprocess.run(["pkill", "-KILL", "-f", "--", f"--machine={PREFIX}-"], check=False)
        for name in netns.names(PREFIX):
            for pid in run("ip", "netns", "pids", name).split():
                with suppress(ProcessLookupError):
                    os.kill(int(pid), signal.SIGKILL)
            netns.remove(name)
        if self.sshd:
            self.sshd.wait()
        subprocess.run(["ip", "link", "delete", PREFIX], capture_output=True, check=False)
        subprocess.run(["ip", "route", "delete", "unreachable", NETWORK], capture_output=True, check=False)
        for label in cgroups.names(PREFIX):
            remove_remains(label)
        for disk in ROOT.glob("*.disk"):
            volumes.detach(disk)
        disks.sweep(ROOT)
        host_kernel.restore()
