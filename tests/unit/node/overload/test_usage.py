import pytest

from kube_ha.node.overload import usage
from kube_ha.node.overload.budget import MIB, Budget
from kube_ha.node.overload.data_limit import expected_growth
from kube_ha.node.overload.usage import EVERYTHING, Amount, Group, Limit

LIMIT = Limit(100 * MIB, 10_000, 8192 * MIB, "the machine's memory")
FLOOD, OLD, QUIET = Group("configmaps", "noisy"), Group("secrets", "releases"), Group("configmaps", "quiet")
STORED = {OLD: Amount(80 * MIB, 100), FLOOD: Amount(15 * MIB, 15)}


@pytest.mark.parametrize("gib", [2, 3.4, 4, 8, 16, 64, 512])
def test_budget_fits_the_machine_and_bounds_etcds_log(gib):
    budget = Budget(int(gib * 1024))
    assert budget.reserved_mib + budget.api_server_mib + 300 < budget.memory_mib
    assert budget.api_server_request_mib < budget.api_server_mib
    assert budget.catch_up_entries + 100 < budget.etcd_mib, "etcd trims its log after every 100 writes of up to 1 MiB"
    assert budget.data_bytes < Budget(budget.memory_mib, has_etcd=False).data_bytes


def test_limit_is_the_smaller_of_memory_and_quota():
    assert Limit.of(Budget(8192), 8192 * MIB, None).source == "the machine's memory"
    assert Limit.of(Budget(8192), 8192 * MIB, 2000).bytes == 2000 * MIB
    assert (
        Limit.of(Budget(65_536), 1000 * MIB, None).bytes == Limit.of(Budget(2048), 1000 * MIB, 5000).bytes == 800 * MIB
    )


@pytest.mark.parametrize(
    ("key", "group"),
    [
        ("/registry/configmaps/shop/a", Group("configmaps", "shop")),
        ("/registry/minions/node.example", Group("nodes")),
        ("/registry/services/specs/shop/web", Group("services", "shop")),
        ("/registry/wgpolicyk8s.io/policyreports/shop/a", Group("policyreports.wgpolicyk8s.io", "shop")),
        ("/registry/example.com/things/a", Group("things.example.com")),
        ("compact_rev_key", Group("keys of other programs")),
    ],
)
def test_key_names_its_resource_and_namespace(key, group):
    assert usage.group_of(key.encode()) == group


def refused(mib, written, before=(), objects=0):
    return usage.to_refuse(frozenset(before), Amount(mib * MIB, objects), LIMIT, written=written, stored=STORED)


def test_writer_is_refused_instead_of_the_largest_group_or_a_bystander():
    written = {FLOOD: Amount(10 * MIB, 10), QUIET: Amount(MIB / 10, 100)}
    assert refused(99, written) == set()
    assert refused(101, written) == {FLOOD}
    assert refused(20, {FLOOD: Amount(MIB, 5000), QUIET: Amount(MIB, 100)}, objects=10_001) == {FLOOD}


def test_slow_growth_is_blamed_on_the_largest_group():
    assert refused(101, {QUIET: Amount(MIB / 10, 100)}) == {OLD}


@pytest.mark.parametrize(("namespaces", "count"), [(40, 40), (400, 1)])
def test_flood_in_many_namespaces_is_refused_in_all_of_them(namespaces, count):
    assert len(refused(101, {Group("configmaps", f"n{n}"): Amount(MIB, 1) for n in range(namespaces)})) == count


def test_refusal_widens_far_above_the_limit_and_ends_well_below_it():
    assert refused(151, {}, {FLOOD}) == {FLOOD, EVERYTHING}
    assert refused(120, {}, {FLOOD, EVERYTHING}) == refused(95, {}, {FLOOD}) == {FLOOD}
    assert refused(89, {}, {FLOOD}) == set()


def test_full_heap_lowers_the_limit_and_an_empty_heap_never_raises_it():
    assert LIMIT.lowered(Amount(22 * MIB), 1.1).bytes == 20 * MIB
    assert LIMIT.lowered(Amount(22 * MIB), 0.5) == LIMIT.lowered(Amount(95 * MIB), 0.8) == LIMIT


@pytest.mark.parametrize(
    ("mib", "trend", "expected"),
    [
        (60, usage.Trend(expected_share=1.2), {FLOOD}),
        (180, usage.Trend(settled=Amount(170 * MIB)), {FLOOD}),
        (200, usage.Trend(settled=Amount(170 * MIB)), {FLOOD, EVERYTHING}),
    ],
)
def test_fast_flood_is_refused_early_and_its_overshoot_harms_nobody_else(mib, trend, expected):
    written = {FLOOD: Amount(10 * MIB, 10)}
    assert usage.to_refuse(frozenset(), Amount(mib * MIB), LIMIT, written=written, stored={}, trend=trend) == expected


@pytest.mark.parametrize(
    ("shares", "growth"),
    [
        ([], 0),
        ([(0, 0.1), (10, 0.2), (20, 0.3)], 0.03),
        ([(0, 0.1), (0.5, 0.4)], 0.3),
        ([(0, 0.1), (3, 0.6), (15, 0.6)], 0.5),
    ],
    ids=["no history", "slow flood", "a short burst is not extrapolated", "refused flood"],
)
def test_expected_growth(shares, growth):
    assert expected_growth(shares) == pytest.approx(growth)
