"""Clusters made other on purpose are other in what was meant, and in nothing else."""

import json
from pathlib import Path

import pytest

from kube_ha.drills import alteration, control
from kube_ha.drills.alteration import Alteration, Balancer, Override, overrides
from kube_ha.node.balancers import haproxy, keepalived
from kube_ha.node.boot.machine import Machine, Role
from kube_ha.node.etcd import etcd
from tests.support.rendering.fixtures import BALANCERS, MASTERS, document

BALANCER = document(Role.BALANCER, BALANCERS[0])
MASTER = document(Role.MASTER, MASTERS[0])


def of(wanted: Alteration, machine: Machine, content: str = "{}") -> list[Override]:
    return list(overrides(wanted, machine, lambda path: content))


def test_ours_has_no_override() -> None:
    assert of(Alteration(), BALANCER) == of(Alteration(), MASTER) == []


def test_options_of_etcd_come_over_ours() -> None:
    (one,) = of(Alteration(etcd={"election-timeout": 5000}), MASTER, '{"name": "m", "election-timeout": 500}')
    assert json.loads(one.content) == {"name": "m", "election-timeout": 5000}
    assert of(Alteration(etcd={"election-timeout": 5000}), BALANCER) == []


def test_with_one_master_no_other_is_ever_tried() -> None:
    (one,) = of(Alteration(balancer=Balancer.ONE_MASTER), BALANCER)
    assert MASTERS[0].address in one.content
    assert not [peer for peer in MASTERS[1:] if peer.address in one.content]


UNITS = {
    etcd.UNIT: (etcd.unit(Path("/e"), etcd.Files(Path("/f")), Path("/v"), Path("/v/d"), "true"), "/f/etcd.json"),
    haproxy.UNIT: (keepalived.balancer_service(), haproxy.CONFIGURATION),
    keepalived.UNIT: (keepalived.service(BALANCER), keepalived.CONFIGURATION),
}


@pytest.mark.parametrize("unit", UNITS)
def test_a_drop_in_runs_the_same_program_with_the_other_file_only(unit: str) -> None:
    text, ours = UNITS[unit]
    one = Override(unit, ours, "")
    header, empty, command = alteration.drop_in(text, one).splitlines()
    assert (header, empty) == ("[Service]", "ExecStart=")
    whole = text.replace("\\\n", "")
    assert command.replace(one.path, ours) in whole.splitlines()
    assert ours not in command


def test_a_unit_that_does_not_name_the_file_is_refused() -> None:
    with pytest.raises(ValueError, match="does not name /x"):
        alteration.drop_in("ExecStart=/bin/true\n", Override("u", "/x", ""))


def test_every_declared_control_is_valid_and_alters_something() -> None:
    declared = control.load()
    assert list(declared) == ["no-fsync", "tcp-check", "one-master", "slow-election"]
    assert all(one.alteration != Alteration() for one in declared.values())
