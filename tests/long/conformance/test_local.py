"""All of Kubernetes' conformance tests, on a local stack with two workers."""

from dataclasses import replace
from ipaddress import IPv4Network

import pytest

from kube_ha.local.cloud.addresses import router
from tests.support.conformance.suite import mirror_setting
from tests.support.machines import clone as clones
from tests.support.machines import configuring
from tests.support.machines.stack import Stack

pytestmark = pytest.mark.timeout(5400)

DECLARATION = replace(clones.WORKERS, workers=2)
ROUTER = IPv4Network(DECLARATION.cidr)[1]


@pytest.fixture(scope="module")
def stack(suite, clone, bring_up):
    clones.declare(clone, DECLARATION)
    configuring.edit(Stack(DECLARATION, clone), registries=mirror_setting(ROUTER))
    with bring_up(DECLARATION) as running, suite.mirror(router(running.name), ROUTER):
        yield running


@pytest.mark.parametrize("labels", ["!Serial", "Serial"], ids=["parallel", "serial"])
def test_every_conformance_test_passes(suite, stack, labels):
    suite.assert_passes(stack.kubeconfig, labels)
