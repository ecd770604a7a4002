"""Tests that the workers of a local stack get unique and stable addresses."""

from collections.abc import Sequence
from ipaddress import IPv4Address, IPv4Network

from hypothesis import given
from hypothesis import strategies as st

from kube_ha.components.local.self_managed.addresses import FIRST_WORKER, workers
from kube_ha.settings.workers import LOCAL_WORKERS, WorkerGroup

CIDR = IPv4Network("10.77.0.0/16")
ZONES = ("zone-a", "zone-b", "zone-c")
GROUPS = st.lists(
    st.builds(WorkerGroup, name=st.from_regex("[a-z][a-z0-9]{0,3}", fullmatch=True), count=st.integers(0, 20)),
    max_size=5, unique_by=lambda group: group.name,
)  # fmt: skip


def addresses(groups: Sequence[WorkerGroup]) -> dict[str, str]:
    return {worker.name: worker.address for machines in workers(CIDR, ZONES, groups).values() for worker in machines}


@given(GROUPS)
def test_every_worker_has_a_unique_address_in_its_zones_worker_range(groups: list[WorkerGroup]) -> None:
    machines = [worker for of_group in workers(CIDR, ZONES, groups).values() for worker in of_group]
    assert (
        len({worker.address for worker in machines})
        == len({worker.name for worker in machines})
        == sum(g.count or 0 for g in groups)
    )
    for worker in machines:
        zone, number = IPv4Address(worker.address).packed[2:]
        assert ZONES[zone - 1] == worker.zone
        assert FIRST_WORKER <= number < FIRST_WORKER + LOCAL_WORKERS


@given(GROUPS)
def test_appending_a_group_keeps_existing_addresses(groups: list[WorkerGroup]) -> None:
    assert addresses(groups[:-1]).items() <= addresses(groups).items()


def test_group_without_a_count_has_one_machine_per_zone() -> None:
    groups = [WorkerGroup(name="all"), WorkerGroup(name="some", zones=("zone-c",)), WorkerGroup(name="four", count=4)]
    zones = {name: [worker.zone for worker in machines] for name, machines in workers(CIDR, ZONES, groups).items()}
    assert zones == {"all": list(ZONES), "some": ["zone-c"], "four": [*ZONES, "zone-a"]}
