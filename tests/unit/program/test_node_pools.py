"""Groups of workers as the managed clouds take them."""

import re
from typing import Any

import pytest

from kube_ha.control_plane.node_pools import NodePool, Taint, node_pools
from tests.support.program.stacks import settings_of


def pool(stack: str = "prod-gke", **said: Any) -> NodePool:
    (only,) = node_pools(settings_of(stack, workers=[{"name": "applications", **said}]), "n2-standard-8")
    return only


def test_a_group_that_says_nothing_has_a_node_of_the_default_type_in_each_zone() -> None:
    assert (pool().types, len(pool().zones), pool().min_size, pool().max_size) == (("n2-standard-8",), 3, 3, 3)
    assert not pool().autoscaled
    assert pool().labels == {"kube-ha/worker-group": "applications"}


@pytest.mark.parametrize(
    "said", [{"types": ["n2-standard-4"]}, {"zones": ["europe-west1-b"], "count": 3}, {"spot": True}]
)
def test_machines_of_another_kind_are_a_pool_with_another_name(said: dict[str, Any]) -> None:
    assert re.fullmatch(r"applicat[0-9a-f]{4}", pool().name)
    assert pool(**said).name != pool().name


def test_everything_else_changes_in_place() -> None:
    changed = pool(min=1, max=9, labels={"team": "shop"}, taints=["a:NoExecute"])
    assert changed.name == pool().name


def test_names_are_ones_that_aks_takes() -> None:
    groups = [{"name": "a"}, {"name": "applications"}, {"name": "applicationb"}, {"name": "system"}]
    names = [one.name for one in node_pools(settings_of("prod-aks", workers=groups), "Standard_D4ds_v5")]
    assert len({*names, "system", "zone1", "zone2", "zone3"}) == 8
    assert all(re.fullmatch(r"[a-z][a-z0-9]{0,11}", name) for name in names)


def test_nobody_waits_for_spot_machines() -> None:
    assert (pool(count=6).expected, pool(count=6, spot=True).expected, pool(min=3, max=9).expected) == (6, 0, 3)


@pytest.mark.parametrize(
    ("text", "shouted", "written"),
    [
        ("dedicated=batch:NoSchedule", "NO_SCHEDULE", "dedicated=batch:NoSchedule"),
        ("slow:PreferNoSchedule", "PREFER_NO_SCHEDULE", "slow:PreferNoSchedule"),
        ("old=:NoExecute", "NO_EXECUTE", "old:NoExecute"),
    ],
)
def test_clouds_spell_the_effects_of_taints_in_two_ways(text: str, shouted: str, written: str) -> None:
    taint = Taint.read(text)
    assert (taint.upper_case_effect, str(taint)) == (shouted, written)
