"""Clusters made other on purpose are other in what was meant, and in nothing else."""

import os
import shutil
import subprocess
from pathlib import Path

import pytest

from kube_ha.drills import kubeadm_reference
from kube_ha.drills.alteration import Alteration, Balancer, Override, overrides
from kube_ha.node.balancers import haproxy
from kube_ha.node.boot.machine import Machine, Role
from tests.support.rendering.fixtures import BALANCERS, document, scripted

BALANCER = document(Role.BALANCER, BALANCERS[0])


def of(wanted: Alteration, machine: Machine, content: str = "{}") -> list[Override]:
    return list(overrides(wanted, machine, lambda path: content))


def changed(wanted: Balancer) -> tuple[set[str], set[str]]:
    """Lines that went, and lines that came."""
    before = set(haproxy.render(BALANCER).splitlines())
    (one,) = of(Alteration(balancer=wanted), BALANCER)
    after = set(one.content.splitlines())
    return before - after, after - before


def accepted(configuration: str, folder: Path, program: str, *flags: str) -> None:
    file = folder / "configuration"
    file.write_text(scripted(configuration, folder))
    if program == "keepalived" and os.geteuid() != 0:
        pytest.skip("keepalived takes no scripts that others than root can change")
    if shutil.which(program):
        subprocess.run([program, *flags, str(file)], check=True)


def test_a_balancer_that_checks_a_port_still_checks(tmp_path: Path) -> None:
    gone, come = changed(Balancer.TCP_CHECK)
    assert {line.strip() for line in gone if "default-server" not in line} == {
        "option httpchk GET /readyz?exclude=etcd",
        "http-check expect status 200",
    }
    (checks,) = come
    assert checks.split()[:2] == ["default-server", "check"]
    assert "ssl" not in checks
    accepted(of(Alteration(balancer=Balancer.TCP_CHECK), BALANCER)[0].content, tmp_path, "haproxy", "-c", "-q", "-f")


@pytest.mark.parametrize("peer", BALANCERS, ids=lambda peer: peer.name)
def test_programs_accept_what_is_usual(peer: object, tmp_path: Path) -> None:
    machine = document(Role.BALANCER, peer)  # type: ignore[arg-type]
    accepted(kubeadm_reference.haproxy(machine), tmp_path, "haproxy", "-c", "-q", "-f")
    accepted(kubeadm_reference.keepalived(machine), tmp_path, "keepalived", "-t", "-f")
