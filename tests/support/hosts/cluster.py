"""Operate a `cloud: hosts` stack on a `Site` as a user does, with kube-ha, pulumi and kubectl in a clone."""

import json
import os
import pty
import shlex
import subprocess
import time

import yaml

from kube_ha.node.base.waiting import wait_until
from kube_ha.toolchain import environment
from kube_ha.toolchain.cache import binary
from tests.support.hosts.site import PREFIX, VIRTUAL
from tests.support.machines.stack import CommandResult

PASSPHRASE = "a passphrase for the state of a test"  # noqa: S105


class HostsCluster:
    hang_seconds = 1800

    def __init__(self, site, clone, name="site"):
        self.site, self.clone, self.name = site, clone, name
        self.hosts, self.transcript = [], []
        self.settings = {
            "cloud": "hosts",
            "scenario": "production",
            "allowSubstitutes": True,
            "ssh": {"configFile": str(site.config)},
            "loadBalancer": {"virtualAddress": VIRTUAL},
        }
        self.file = clone / f"stacks/Pulumi.{name}.yaml"
        self.kubeconfig = clone / f"kubeconfig-{name}"

    def add(self, name, address, suite="bookworm", packages=(), **settings):
        """Install a server, and list it in the stack file."""
        self.hosts.append({"name": name, "address": address, **settings})
        return self.site.add(name, address, suite, packages)

    def remove(self, name):
        self.hosts = [host for host in self.hosts if host["name"] != name]

    def __getitem__(self, name):
        return self.site.servers[next(host["address"] for host in self.hosts if host["name"] == name)]

    def declare(self):
        """Write the stack file. Settings that commands have written are kept."""
        content = yaml.safe_load(self.file.read_text()) if self.file.exists() else {"config": {}}
        content["config"] |= {f"kube-ha:{key}": value for key, value in {**self.settings, "hosts": self.hosts}.items()}
        self.file.write_text(yaml.safe_dump(content))

    # -- commands

    def start(self, *command, stdin=subprocess.DEVNULL, **variables):
        outer = {name: value for name, value in os.environ.items() if not name.startswith(("MAKE", "MFLAGS", "CI"))}
        outer |= {"PULUMI_CONFIG_PASSPHRASE": PASSPHRASE, **variables}
        return subprocess.Popen(
            [str(word) for word in command], cwd=self.clone, env={**outer, **environment.variables(outer, self.clone)},
            stdin=stdin, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, start_new_session=True,
        )  # fmt: skip

    def run(self, *command, fails=False, **options):
        started = time.monotonic()
        with self.start(*command, **options) as process:
            try:
                output, _ = process.communicate(timeout=self.hang_seconds)
            finally:
                process.kill()
        self.transcript.append((command, output))
        assert (process.returncode != 0) == fails, f"{command} ended with {process.returncode}:\n{output}"
        return CommandResult(process.returncode, output, time.monotonic() - started)

    def cli(self, *words, **options):
        return self.run("bin/kube-ha", *words, "--stack", self.name, **options)

    def cli_on_site(self, *words, **options):
        """Run a command on a workstation in the servers' network."""
        return self.run("ip", "netns", "exec", PREFIX, "bin/kube-ha", *words, "--stack", self.name, **options)

    def pulumi(self, *words, **options):
        return self.run(binary("pulumi"), *words, "--stack", self.name, "--non-interactive", "--color=never", **options)

    def up(self, **options):
        self.declare()
        result = self.cli("up", "--yes", **options)
        if result.status == 0:
            self.save_kubeconfig()
        return result

    def save_kubeconfig(self):
        self.kubeconfig.write_text(self.pulumi("stack", "output", "kubeconfig", "--show-secrets").output)

    def down(self, **options):
        """Run `kube-ha down` in a terminal, and type the cluster's name."""
        keyboard, terminal = pty.openpty()
        try:
            os.write(keyboard, f"{self.name}\n".encode())
            return self.cli("down", stdin=terminal, **options)
        finally:
            os.close(keyboard)
            os.close(terminal)

    def kubectl(self, *words, fails=False):
        """Run kubectl on the servers' network."""
        command = ("ip", "netns", "exec", PREFIX, binary("kubectl"), "--kubeconfig", self.kubeconfig, *words)
        return self.run(*command, fails=fails).output

    def apply(self, *objects):
        file = self.clone / "objects.json"
        file.write_text(json.dumps({"apiVersion": "v1", "kind": "List", "items": objects}))
        self.kubectl("apply", f"--filename={file}")

    # -- observations

    def nodes(self):
        """Return the status of each Node as kubectl prints it, such as `Ready`."""
        return dict(line.split()[:2] for line in self.kubectl("get", "nodes", "--no-headers").splitlines())

    def agent(self, name):
        """Return the status of a host's agent, or {} if it does not respond."""
        try:
            return json.loads(self[name].shell("cat /run/kube-ha/status.json"))
        except Exception:
            return {}

    def with_agent(self):
        return [host["name"] for host in self.hosts if host.get("role") != "worker"]

    def await_healthy(self, seconds=600):
        def is_healthy():
            return all(self.agent(name).get("ready") for name in self.with_agent())

        assert wait_until(is_healthy, seconds, 1), {name: self.agent(name) for name in self.with_agent()}

    def address_holders(self):
        running = (server for server in self.site.servers.values() if server.container)
        return [server.name for server in running if f" {VIRTUAL}/" in server.inside("ip", "address", "show", "bond0")]

    def etcdctl(self, name, *words):
        tls = "--cacert=client-ca.crt --cert=client.crt --key=client.key"
        endpoint = f"--endpoints=https://{self[name].address}:2379"
        return self[name].shell(f"cd /etc/kube-ha/etcd; etcdctl {tls} {endpoint} {' '.join(words)}")

    def store_files(self, name):
        """Return the files of the store's objects. A host's folder also has files whose writer lost a conflict."""
        script = (
            "from kube_ha.node.hosts.store.objects import connect;"
            f"print(*(entry.file for _, entry in connect('{self[name].address}').scan('')))"
        )
        # The release's launcher knows the paths of its Python and its libraries.
        launcher = self[name].shell("cat /opt/kube-ha/current/run").partition(" -m ")[0]
        return set(self[name].shell(f"{launcher} -c {shlex.quote(script)}").split())

    def etcd_members(self, name):
        """Return the ID of each voting member by name, as the host `name` sees them."""
        members = json.loads(self.etcdctl(name, "member list --write-out=json"))["members"]
        return {member["name"]: member["ID"] for member in members if not member.get("isLearner")}
