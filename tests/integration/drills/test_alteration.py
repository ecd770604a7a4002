"""Tests that a drill alteration changes only the intended configuration."""

import os
import shutil
import subprocess
from pathlib import Path

import pytest

from kube_ha.drills import kubeadm_reference
from kube_ha.drills.alteration import Alteration, Balancer, Override, overrides
from kube_ha.node.balancers import haproxy
from kube_ha.node.base.machine import Machine, Role
from tests.support.rendering.fixtures import BALANCERS, document, with_lua_script

BALANCER = document(Role.BALANCER, BALANCERS[0])


def overrides_for(alteration: Alteration, machine: Machine, content: str = "{}") -> list[Override]:
    return list(overrides(alteration, machine, lambda path: content))


def changed_lines(alteration: Balancer) -> tuple[set[str], set[str]]:
    """Return the removed lines and the added lines."""
    before = set(haproxy.render(BALANCER).splitlines())
    (override,) = overrides_for(Alteration(balancer=alteration), BALANCER)
    after = set(override.content.splitlines())
    return before - after, after - before


def assert_config_is_valid(configuration: str, folder: Path, program: str, *flags: str) -> None:
    file = folder / "configuration"
    file.write_text(with_lua_script(configuration, folder))
    if program == "keepalived" and os.geteuid() != 0:
        pytest.skip("keepalived takes no scripts that others than root can change")
    if shutil.which(program):
        subprocess.run([program, *flags, str(file)], check=True)


def test_tcp_check_alteration_replaces_only_the_http_check(tmp_path: Path) -> None:
    removed, added = changed_lines(Balancer.TCP_CHECK)
    assert {line.strip() for line in removed if "default-server" not in line} == {
        "option httpchk GET /readyz?exclude=etcd",
        "http-check expect error-status L7STS ! string [-]shutdown",
        "http-check expect error-status L7RSP ! string [-]etcd-readiness",
        "http-check expect status 200",
    }
    (checks,) = added
    assert checks.split()[:2] == ["default-server", "check"]
    assert "ssl" not in checks
    assert_config_is_valid(
        overrides_for(Alteration(balancer=Balancer.TCP_CHECK), BALANCER)[0].content,
        tmp_path,
        "haproxy",
        "-c",
        "-q",
        "-f",
    )


@pytest.mark.parametrize("peer", BALANCERS, ids=lambda peer: peer.name)
def test_haproxy_and_keepalived_accept_the_kubeadm_reference_config(peer: object, tmp_path: Path) -> None:
    machine = document(Role.BALANCER, peer)  # type: ignore[arg-type]
    assert_config_is_valid(kubeadm_reference.haproxy(machine), tmp_path, "haproxy", "-c", "-q", "-f")
    assert_config_is_valid(kubeadm_reference.keepalived(machine), tmp_path, "keepalived", "-t", "-f")
