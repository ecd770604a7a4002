"""Where the workers of a local stack are: nobody else's place, and for as long as their group is there."""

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
    return {one.name: one.address for found in workers(CIDR, ZONES, groups).values() for one in found}


@given(GROUPS)
def test_every_worker_has_an_address_of_its_own_in_its_zone_above_all_others(groups: list[WorkerGroup]) -> None:
    found = [one for of_group in workers(CIDR, ZONES, groups).values() for one in of_group]
    assert len({one.address for one in found}) == len({one.name for one in found}) == sum(g.count or 0 for g in groups)
    for one in found:
        zone, number = IPv4Address(one.address).packed[2:]
        assert ZONES[zone - 1] == one.zone
        assert FIRST_WORKER <= number < FIRST_WORKER + LOCAL_WORKERS


@given(GROUPS)
def test_a_group_that_is_added_at_the_end_moves_nobody(groups: list[WorkerGroup]) -> None:
    assert addresses(groups[:-1]).items() <= addresses(groups).items()


def test_a_group_has_a_machine_in_each_of_its_zones_unless_it_says_how_many() -> None:
    groups = [WorkerGroup(name="all"), WorkerGroup(name="some", zones=("zone-c",)), WorkerGroup(name="four", count=4)]
    zones = {name: [one.zone for one in found] for name, found in workers(CIDR, ZONES, groups).items()}
    assert zones == {"all": list(ZONES), "some": ["zone-c"], "four": [*ZONES, "zone-a"]}
