"""Which version of Kubernetes machines get from each `up`, on the way up and back, and what is refused."""

from typing import Any, Final

import pytest

from kube_ha.releases import RELEASES
from kube_ha.settings import kubernetes_version as versions
from kube_ha.settings.kubernetes_version import Versions, minor
from kube_ha.settings.stack import Settings, load
from tests.unit.program.test_settings import AWS, stack

NEWEST: Final = RELEASES[0].kubernetes
OLDER: Final = next(one.kubernetes for one in RELEASES if one.minor != RELEASES[0].minor)
WORKERS: Final = [{"name": "general"}]


def settings(version: str, **said: Any) -> Settings:
    return load(stack(kubernetesVersion=version, **{"scenario": "production", **said}))


def ups(version: str, before: dict[str, Any], **said: Any) -> list[Versions]:
    """What each `up` gives, until another one would change nothing."""
    given: list[Versions] = []
    while not given or given[-1] != versions.versions_to_deploy(settings(version, **said), before):
        given.append(versions.versions_to_deploy(settings(version, **said), before))
        before = versions.versions_to_save(given[-1], before)
    return given


def test_a_newer_checkout_upgrades_no_stack_that_names_no_version() -> None:
    unnamed = load(stack())
    assert versions.keep_running_version(unnamed, {}).kubernetes_version == NEWEST
    fix_before = f"{OLDER.rpartition('.')[0]}.0"
    assert versions.keep_running_version(unnamed, {"kubernetesVersion": fix_before}).kubernetes_version == OLDER
    assert versions.keep_running_version(settings(NEWEST), {"kubernetesVersion": OLDER}).kubernetes_version == NEWEST


def test_a_minor_version_that_is_not_there_any_more_is_followed_by_the_newest() -> None:
    assert versions.keep_running_version(load(stack()), {"kubernetesVersion": "1.30.1"}).kubernetes_version == NEWEST


@pytest.mark.parametrize("said", [{}, {"workers": WORKERS}, AWS, {**AWS, "workers": WORKERS}])
@pytest.mark.parametrize(("start", "wanted"), [(OLDER, NEWEST), (NEWEST, OLDER)])
def test_no_kubelet_is_ever_newer_than_an_api_server(start: str, wanted: str, said: dict[str, Any]) -> None:
    given = ups(wanted, {"kubernetesVersion": start}, **said)
    assert given[-1] == Versions(wanted, wanted)
    assert all(minor(one.workers) <= minor(one.control_plane) for one in given)
    # Machines of both kinds that change in the same `up` do so side by side, but for local ones on the way up.
    for before, now in zip([Versions(start, start), *given], given, strict=False):
        both = before.control_plane != now.control_plane and before.workers != now.workers
        assert not (both and "workers" in said) or ("region" not in said and wanted == NEWEST)


def test_a_first_up_gives_all_the_same() -> None:
    assert ups(OLDER, {}, workers=WORKERS) == [Versions(OLDER, OLDER)]


@pytest.mark.parametrize(
    ("wanted", "before", "says"),
    [
        ("1.38.1", {"kubernetesVersion": "1.36.4"}, "1.38.1, and the running stack has 1.36.4. It goes up by one"),
        ("1.36.4", {"kubernetesVersion": "1.38.1"}, "1.38 stored objects that 1.37 reads, and no older version"),
        (
            "1.36.4",
            {"kubernetesVersion": "1.37.2", "highestVersion": "1.38.1"},
            "1.38 stored objects that 1.37 reads, and no older version: for one, create another stack and restore a",
        ),
        ("1.9.1", {"kubernetesVersion": "1.10.1"}, None),
        ("1.36.4", {"kubernetesVersion": "1.37.2"}, None),
        ("1.36.4", {"kubernetesVersion": "1.36.8", "highestVersion": "1.37.2"}, None),
        ("1.37.2", {"kubernetesVersion": "1.36.4", "highestVersion": "1.37.2"}, None),
    ],
)
def test_a_control_plane_goes_to_a_neighbour_that_reads_what_it_stored(
    wanted: str, before: dict[str, Any], says: str | None
) -> None:
    refused = versions.version_change_error(wanted, before, managed=False)
    assert refused is None if says is None else says in str(refused)


def test_the_newest_version_that_a_stack_has_had_is_remembered() -> None:
    before = versions.versions_to_save(Versions("1.37.2", "1.37.2"), {"kubernetesVersion": "1.36.4"})
    assert versions.versions_to_save(Versions("1.36.4", "1.36.4"), before)["highestVersion"] == "1.37.2"


def test_only_a_version_that_the_file_names_and_some_machines_lack_is_an_upgrade() -> None:
    older, half = {"kubernetesVersion": OLDER}, {"kubernetesVersion": NEWEST, "workersVersion": OLDER}
    assert [versions.requested_change(settings(NEWEST), before) for before in (older, half)] == [NEWEST, NEWEST]
    assert versions.requested_change(settings(OLDER), older) is None
    assert versions.requested_change(settings(NEWEST), {}) is None
    assert versions.requested_change(load(stack()), older) is None
