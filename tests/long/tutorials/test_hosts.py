"""The commands of docs/first-cluster-on-hosts.md, on a workstation in the servers' network."""

from functools import partial

import pytest

from kube_ha.node.base.waiting import wait_until
from kube_ha.toolchain.machines import host_artifacts
from kube_ha.toolchain.platforms import host_platform
from tests.support import tutorials
from tests.support.hosts.fixtures import add_three
from tests.support.hosts.site import PREFIX, ROOT

pytestmark = pytest.mark.timeout(1800)

blocks = partial(tutorials.blocks, "docs/first-cluster-on-hosts.md")


def test_tutorial(cluster):
    add_three(cluster)
    # A user's workstation has internet access, but the servers' network of this test does not.
    host_artifacts.provide(host_platform().architecture, substitutes=True)
    replacements = {
        "192.0.2.": "10.210.1.",
        "ssh admin": f"ssh -F {cluster.site.config} admin",
        "ssh-keygen": f"ssh-keygen -f {ROOT}/known_hosts",
        "{user: admin}": f"{{user: admin, configFile: {cluster.site.config}}}\n  kube-ha:allowSubstitutes: true",
    }
    terminal = tutorials.Terminal(cluster.clone, replacements, ("ip", "netns", "exec", PREFIX))
    terminal.type('eval "$(bin/kube-ha env)"')

    stack_file, login = blocks("1. Describe the servers")
    (cluster.clone / "stacks/Pulumi.hosts.yaml").write_text(terminal.adapt(stack_file))
    assert terminal.follow(login).split() == ["a"]

    create, look = blocks("2. Create the cluster")
    terminal.follow(create, answer="yes")
    assert "stack hosts: healthy" in terminal.follow(look)

    (application,) = blocks("3. Run an application")
    assert terminal.follow(application).count(" Running ") == 3

    cluster["a"].cut_power()
    scale, nodes, status = tutorials.commands(*blocks("4. Lose a server"))
    assert wait_until(lambda: "NotReady" in terminal.type(nodes, status=None), 120, 2)
    terminal.type(scale)
    assert "Start the host, or replace it" in terminal.type(status, status=3)

    forget_key, *replace = tutorials.commands(*blocks("5. Replace the server"))
    terminal.type(forget_key)
    cluster["a"].install()
    assert "stack hosts: healthy" in terminal.follow("\n".join(replace), answer="yes")

    terminal.follow(*blocks("6. Clean up"), answer="hosts")
    assert not (cluster["b"].root / "opt/kube-ha").exists()
