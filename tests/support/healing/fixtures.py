"""Machines whose members heal, and look often."""

from collections.abc import Iterator

import pytest

from kube_ha.node.agent.etcd import cluster, member
from tests.support.healing.machines import Machines


@pytest.fixture(scope="package", autouse=True)
def _impatient() -> Iterator[None]:
    """Members ask sooner whether they are still what they should be, and do not wait long for those that are dead."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(member, "RECONSIDER_SECONDS", 4.0)
        patch.setattr(member, "REVIEW_SECONDS", 2.0)
        patch.setattr(cluster, "LIST_SECONDS", 0.7)
        yield


@pytest.fixture(scope="module")
def shared(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Machines]:
    """Three machines that the tests of a module break in turn."""
    with Machines(tmp_path_factory.mktemp("machines")).running() as made:
        yield made


@pytest.fixture
def three(shared: Machines) -> Machines:
    """Three machines, whole."""
    for name in shared.names:
        if shared.agents[name].closed:
            shared.boot(name)
    shared.heal()
    return shared
