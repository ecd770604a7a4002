"""Tests of which Kubernetes version each update deploys during upgrades and downgrades."""

from typing import Any, Final

import pytest

from kube_ha.releases import RELEASES
from kube_ha.settings.stack import Settings, load
from kube_ha.settings.versions import kubernetes_version as versions
from kube_ha.settings.versions.kubernetes_version import Versions, minor
from tests.unit.settings.test_settings import AWS, stack

NEWEST: Final = RELEASES[0].kubernetes
OLDER: Final = next(release.kubernetes for release in RELEASES if release.minor != RELEASES[0].minor)
WORKERS: Final = [{"name": "general"}]


def settings(version: str, **overrides: Any) -> Settings:
    return load(stack(kubernetesVersion=version, **{"scenario": "production", **overrides}))


def successive_updates(version: str, before: dict[str, Any], **overrides: Any) -> list[Versions]:
    """Return the versions that successive updates deploy, until an update changes nothing."""
    deployed: list[Versions] = []
    while not deployed or deployed[-1] != versions.versions_to_deploy(settings(version, **overrides), before):
        deployed.append(versions.versions_to_deploy(settings(version, **overrides), before))
        before = versions.versions_to_save(deployed[-1], before)
    return deployed


def test_stack_without_a_version_setting_keeps_its_running_minor_version() -> None:
    unnamed = load(stack())
    assert versions.keep_running_version(unnamed, {}).kubernetes_version == NEWEST
    earlier_patch = f"{OLDER.rpartition('.')[0]}.0"
    assert versions.keep_running_version(unnamed, {"kubernetesVersion": earlier_patch}).kubernetes_version == OLDER
    assert versions.keep_running_version(settings(NEWEST), {"kubernetesVersion": OLDER}).kubernetes_version == NEWEST


def test_unsupported_running_version_falls_back_to_the_newest() -> None:
    assert versions.keep_running_version(load(stack()), {"kubernetesVersion": "1.30.1"}).kubernetes_version == NEWEST


@pytest.mark.parametrize("overrides", [{}, AWS, {**AWS, "workers": WORKERS, "waitForMachines": False}])
@pytest.mark.parametrize(("start", "wanted"), [(OLDER, NEWEST), (NEWEST, OLDER)])
def test_no_kubelet_is_ever_newer_than_an_api_server(start: str, wanted: str, overrides: dict[str, Any]) -> None:
    deployed = successive_updates(wanted, {"kubernetesVersion": start}, **overrides)
    assert deployed[-1] == Versions(wanted, wanted)
    assert all(minor(update.workers) <= minor(update.control_plane) for update in deployed)
    # Without a wait, control plane nodes and workers that change in one update change concurrently.
    for before, now in zip([Versions(start, start), *deployed], deployed, strict=False):
        both = before.control_plane != now.control_plane and before.workers != now.workers
        assert not (both and "workers" in overrides)


@pytest.mark.parametrize(("start", "wanted"), [(OLDER, NEWEST), (NEWEST, OLDER)])
@pytest.mark.parametrize("cloud", [{}, AWS])
def test_update_that_waits_declares_both_halves_and_orders_them_itself(start: str, wanted: str, cloud) -> None:
    assert successive_updates(wanted, {"kubernetesVersion": start}, **cloud, workers=WORKERS) == [
        Versions(wanted, wanted)
    ]


def test_first_update_deploys_one_version_everywhere() -> None:
    assert successive_updates(OLDER, {}, workers=WORKERS) == [Versions(OLDER, OLDER)]


@pytest.mark.parametrize(
    ("wanted", "before", "message"),
    [
        (
            "1.38.1",
            {"kubernetesVersion": "1.36.4"},
            "1.38.1, but the running stack has 1.36.4. Kubernetes upgrades by one",
        ),
        ("1.36.4", {"kubernetesVersion": "1.38.1"}, "before 1.37 cannot read the objects that 1.38 stored"),
        (
            "1.36.4",
            {"kubernetesVersion": "1.37.2", "highestVersion": "1.38.1"},
            "before 1.37 cannot read the objects that 1.38 stored in etcd. To use an older version, create another"
            " stack and",
        ),
        ("1.9.1", {"kubernetesVersion": "1.10.1"}, None),
        ("1.36.4", {"kubernetesVersion": "1.37.2"}, None),
        ("1.36.4", {"kubernetesVersion": "1.36.8", "highestVersion": "1.37.2"}, None),
        ("1.37.2", {"kubernetesVersion": "1.36.4", "highestVersion": "1.37.2"}, None),
    ],
)
def test_control_plane_moves_one_minor_to_a_version_that_reads_its_data(
    wanted: str, before: dict[str, Any], message: str | None
) -> None:
    error = versions.version_change_error(wanted, before, managed=False)
    assert error is None if message is None else message in str(error)


def test_highest_deployed_version_is_saved() -> None:
    before = versions.versions_to_save(Versions("1.37.2", "1.37.2"), {"kubernetesVersion": "1.36.4"})
    assert versions.versions_to_save(Versions("1.36.4", "1.36.4"), before)["highestVersion"] == "1.37.2"


def test_change_is_requested_only_by_an_explicit_version_not_fully_deployed() -> None:
    older, half = {"kubernetesVersion": OLDER}, {"kubernetesVersion": NEWEST, "workersVersion": OLDER}
    assert [versions.requested_change(settings(NEWEST), before) for before in (older, half)] == [NEWEST, NEWEST]
    assert versions.requested_change(settings(OLDER), older) is None
    assert versions.requested_change(settings(NEWEST), {}) is None
    assert versions.requested_change(load(stack()), older) is None
