"""`HostsControlPlane` in a user's own program, with the address and the keys as Outputs that a preview cannot know."""

import pytest
import yaml

from kube_ha.toolchain.cache import binary
from tests.support.hosts.fixtures import assert_as_found
from tests.support.hosts.site import BASTION, PREFIX, ROOT, USER
from tests.support.program.examples import UserProgram

pytestmark = pytest.mark.timeout(1800)

PROGRAM = """
from pathlib import Path
import pulumi
import pulumi_random
from kube_ha.components.hosts import HostsControlPlane

server = pulumi_random.RandomId("server", byte_length=4)
login_key = pulumi.Output.secret(server.hex.apply(lambda _: Path({key_file!r}).read_text()))
cluster = HostsControlPlane(
    "shop",
    scenario="development",
    allow_substitutes=True,
    hosts=[{{
        "name": "a",
        "address": server.hex.apply(lambda _: {address!r}),
        "host_key": server.hex.apply(lambda _: {host_key!r}),
    }}],
    ssh={{"user": {user!r}, "private_key": login_key, "config_file": {config!r}}},
    deletion_protection=pulumi.Config().get_bool("deletionProtection", True),
)
pulumi.export("kubeconfig", cluster.kubeconfig)
"""


@pytest.fixture
def server(site):
    return site.add("a", "10.210.1.11")


@pytest.fixture
def program(site, server, tmp_path):
    # The SSH configuration has keys only for the bastion, so the server's keys must come from the program.
    config, known_hosts = tmp_path / "ssh_config", tmp_path / "known_hosts"
    known_hosts.write_text(f"{BASTION} {site.bastion_key}\n")
    config.write_text(
        f"Host {BASTION}\n  User {USER}\n  IdentityFile {ROOT}/id\n  UserKnownHostsFile {known_hosts}\n"
        f"Host {server.address}\n  ProxyJump {BASTION}\n"
    )
    program = UserProgram(tmp_path, "python")
    values = {"address": server.address, "host_key": server.host_key, "user": USER}
    program.write(PROGRAM.format(**values, key_file=f"{ROOT}/id", config=str(config)))
    # An installed package puts this provider on PATH.
    project = program.folder / "Pulumi.yaml"
    plugins = {"providers": [{"name": "hosts", "path": str(tmp_path / "kube_ha/hosts/provider")}]}
    project.write_text(yaml.safe_dump({**yaml.safe_load(project.read_text()), "plugins": plugins}))
    return program


def test_the_cluster_is_created_operated_and_destroyed(program, server):
    found = server.fingerprint()
    assert "The update checks them: a" in " ".join(program.pulumi("preview", *program.policies).split())
    assert_as_found(server, found)

    program.up()
    kubeconfig = program.folder / "kubeconfig"
    kubeconfig.write_text(program.pulumi("stack", "output", "kubeconfig", "--show-secrets"))
    nodes = ("--kubeconfig", kubeconfig, "get", "nodes", "--no-headers")
    assert program.run("ip", "netns", "exec", PREFIX, binary("kubectl"), *nodes).split()[:2] == ["a", "Ready"]
    assert program.preview() == []
    assert (ROOT / "id").read_text().splitlines()[3] not in program.pulumi("stack", "export")
    assert program.kube_ha("snapshot", "prod").split()[-1] in program.kube_ha("snapshots", "prod")

    assert "protect" in program.pulumi("destroy", "--yes", "--skip-preview", ok=False)
    program.pulumi("config", "set", "deletionProtection", "false")
    program.up()
    program.pulumi("destroy", "--yes", "--skip-preview")
    assert_as_found(server, found)
