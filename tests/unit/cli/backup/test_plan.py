"""Planning a restore: snapshot selection, validation, data loss and progress."""

import re
from contextlib import nullcontext
from datetime import UTC, datetime
from pathlib import Path
from types import SimpleNamespace
from typing import Any, cast
from unittest.mock import Mock

import pytest
from hypothesis import given
from hypothesis import strategies as st

from kube_ha.cli.backup import etcd_file, restore, restore_source
from kube_ha.cli.backup import restore_plan as plan
from kube_ha.cli.backup.etcd_file import Entry
from kube_ha.cli.backup.stored import PROTOBUF
from kube_ha.cli.base.engine import Engine
from kube_ha.node.backup.restore import Ended, Finished, Preparation, Progress, RestoreKeys, masters
from kube_ha.node.backup.snapshot_file import Contents
from kube_ha.node.backup.snapshots import Metadata, Reason, Snapshot
from kube_ha.node.base.size import KEY, Size
from kube_ha.node.etcd.client.protobuf import field
from kube_ha.node.etcd.record import REVISIONS, Record, RestoreOrder, State
from kube_ha.operations.base.object_store import ClusterStorage
from kube_ha.operations.base.refused import RefusedError
from kube_ha.releases import ETCD
from tests.support.agent.memory_cloud import MemoryCloud
from tests.support.cli.engines import DeployedEngine
from tests.unit.cli.backup.test_etcd_file import database

NOW = 1_795_000_000.0
SNAPSHOTS = tuple(Snapshot(int(NOW) - age, 1000 - age) for age in (300, 200, 100))
NEWEST = SNAPSHOTS[-1]
METADATA = Metadata(
    uid="u", generation=1, time=NEWEST.time, revision=NEWEST.revision, keys=5, bytes=10, sha256="0", etcd="3.7.0",
    kubernetes="v1.37.2", member="m", reason=Reason.SCHEDULE,
)  # fmt: skip
MEMBERS = {name: f"https://{name}:2380" for name in ("a", "b", "c")}
ORDER = RestoreOrder(
    generation=2,
    token="t",  # noqa: S106
    members=MEMBERS,
    snapshot="s",
    sha256="0",
    masters=("a", "b", "c"),
    time=NOW - 30,
)
KEYS = RestoreKeys("u", 2)


def test_newest_snapshot_is_selected_unless_another_is_named() -> None:
    assert plan.select_snapshot(SNAPSHOTS, None, None, NOW) == NEWEST
    assert plan.select_snapshot(SNAPSHOTS, SNAPSHOTS[0].name, None, NOW) == SNAPSHOTS[0]


@given(st.integers(0, 400))
def test_time_selects_the_newest_snapshot_at_or_before_it(ago: int) -> None:

    at = datetime.fromtimestamp(NOW - ago, UTC).isoformat()
    fitting = [item for item in SNAPSHOTS if item.time <= NOW - ago]
    if fitting:
        assert plan.select_snapshot(SNAPSHOTS, None, at, NOW) == fitting[-1]
    else:
        with pytest.raises(RefusedError, match="there is no snapshot from before this time"):
            plan.select_snapshot(SNAPSHOTS, None, at, NOW)


@pytest.mark.parametrize(
    ("name", "at", "words"),
    [
        ("20200101T000000Z-1", None, "no snapshot with this name. The newest snapshots are"),
        (None, "2126-01-01T00:00:00Z", "in the future"),
        (None, "yesterday", "expected a time with a time zone"),
        (None, "2026-11-22T19:15:00", "expected a time with a time zone"),
        (NEWEST.name, "2026-11-22T19:15:00Z", "--snapshot and --at cannot be combined"),
    ],
)
def test_invalid_snapshot_selection_is_refused(name: str | None, at: str | None, words: str) -> None:
    with pytest.raises(RefusedError, match=words):
        plan.select_snapshot(SNAPSHOTS, name, at, NOW)


def test_without_snapshots_there_is_nothing_to_restore() -> None:
    with pytest.raises(RefusedError, match="no snapshot"):
        plan.select_snapshot((), None, None, NOW)


def check(size: int = 10, now: float = NOW, **written: str) -> None:
    plan.validate_snapshot(NEWEST, METADATA.model_copy(update=written), size=size, uids=("u",), etcd="3.7.3", now=now)


def test_a_good_snapshot_is_accepted() -> None:
    check()
    check(etcd="3.6.5")
    check(etcd="")


@pytest.mark.parametrize(
    ("wrong", "words"),
    [
        ({"uid": "v"}, "belongs to cluster v, not to u"),
        ({"etcd": "3.10.0"}, r"was written by etcd 3\.10\.0, but this stack runs etcd 3\.7\.3"),
        ({"size": 9}, "expected 10 bytes, but the stored object has 9"),
        ({"now": NEWEST.time - 61}, "61 s ahead of this workstation's clock"),
    ],
)
def test_incompatible_snapshot_is_refused(wrong: dict[str, Any], words: str) -> None:
    with pytest.raises(RefusedError, match=words):
        check(**wrong)


@pytest.mark.parametrize(
    ("stored_size", "runs"), [(Size(masters=1, etcd="3.6"), "3.6"), (Size(masters=1), "3.7"), (None, "3.7")]
)
def test_file_is_checked_against_the_configured_etcd_version(
    stored_size: Size | None, runs: str, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    store = MemoryCloud(objects={KEY: (stored_size.encode(), "e")} if stored_size else {})
    written = SimpleNamespace(etcd="3.8.0")
    monkeypatch.setattr(restore_source, "inspect", lambda *_, **__: written)
    monkeypatch.setattr(restore_source, "summarize", lambda _: None)
    monkeypatch.setattr(restore_source, "binary", Path)
    with pytest.raises(RefusedError, match=rf"by etcd 3\.8\.0, but this stack runs etcd {re.escape(ETCD[runs])}\."):
        restore_source.source_from_file(ClusterStorage("u", store), tmp_path)


@pytest.mark.parametrize(
    ("written_by", "running", "advice"),
    [
        ("v1.37.9", "1.36.4", None), ("v1.36.0", "1.37.2", None), ("", "1.37.2", None),
        ("v1.35.1", "1.37.2", "kubernetesVersion: 1.36.4`"), ("1.38.0", "1.36.4", "kubernetesVersion: 1.37.2`"),
        ("v1.40.0", "1.37.2", "newer kube-ha that installs Kubernetes 1.40"), ("v1.31.0", "1.37.2", "1.35 or 1.36"),
    ],
)  # fmt: skip
def test_a_snapshot_of_a_distant_kubernetes_version_is_refused_with_the_version_to_use(
    written_by, running, advice, monkeypatch
):
    monkeypatch.setattr(plan, "RELEASES", [SimpleNamespace(kubernetes=version) for version in ("1.37.2", "1.36.4")])
    with pytest.raises(RefusedError, match=advice) if advice else nullcontext():
        plan.require_readable_kubernetes(written_by, running)


def test_restore_refuses_a_distant_version_before_anything_else_unless_told_otherwise(monkeypatch, tmp_path):
    source = restore_source.Source("key", "sha", 1, (), None, kubernetes="v1.31.0")
    monkeypatch.setattr(restore, "open_storage", lambda _: None)
    monkeypatch.setattr(restore, "control_plane_inputs", lambda _: {"cloud": "local", "kubernetesVersion": "1.37.2"})
    monkeypatch.setattr(restore, "select_source", lambda *_: source)
    monkeypatch.setattr(restore.external_resources, "compare", Mock(side_effect=RefusedError("went on")))
    for any_version, message in ((False, "written by Kubernetes 1.31.0.*--any-version"), (True, "went on")):
        with pytest.raises(RefusedError, match=message):
            restore.run_restore(
                DeployedEngine(), restore.RestoreOptions(dry_run=True, any_version=any_version), tmp_path
            )


def test_a_file_has_the_highest_version_of_its_current_nodes_and_kubeadm_configuration(tmp_path):
    def node(name, version):
        return Entry(etcd_file.NODES + name, PROTOBUF + field(2, field(3, field(7, field(7, version)))), deleted=False)

    def version(*entries):
        (tmp_path / "db").write_bytes(database([Entry(b"/other", b"v1.99.0", deleted=False), *entries]))
        return etcd_file.summarize(tmp_path / "db").kubernetes

    kubeadm = Entry(etcd_file.KUBEADM, b"kind: ClusterConfiguration\nkubernetesVersion: v1.35.2\n", deleted=False)
    assert version(node(b"a", b"v1.9.0"), node(b"b", b"v1.34.1+k3s1")) == "1.34.1"
    assert version(node(b"a", b"v1.36.0"), node(b"a", b"v1.34.0"), kubeadm) == "1.35.2"
    assert version(node(b"a", b"unknown")) == ""


@given(st.integers(0, 10**6), st.integers(-100, 10**6))
def test_the_loss_is_what_came_after_the_snapshot(revisions: int, seconds: int) -> None:
    lost = plan.loss(METADATA.revision, METADATA.time, METADATA.revision + revisions, METADATA.time + seconds)
    assert (lost.revisions, lost.seconds) == (revisions, max(seconds, 0))


@given(st.integers(0, 1000), st.integers(0, 1000), st.integers(0, 1000), st.integers(0, 1000))
def test_lost_revisions_are_counted_across_earlier_restores(before: int, after: int, anew: int, again: int) -> None:
    older, newer = 5, 5 + before
    assert plan.lost_revisions(older, newer + after, None) == before + after
    first = order_for(newer, None)
    assert plan.lost_revisions(newer, newer + after, first) == after, "ordered, and not carried out yet"
    assert plan.lost_revisions(newer, first.begins_at + anew, first) == anew
    assert plan.lost_revisions(older, first.begins_at + anew, first) == before + anew
    assert plan.lost_revisions(first.begins_at + anew, first.begins_at + anew + again, first) == again
    second = order_for(first.begins_at + anew, first)
    assert plan.lost_revisions(older, second.begins_at + again, second) == before + anew + again
    back = order_for(older, second)
    assert plan.lost_revisions(newer, back.begins_at + again, back) == again, "what this history never had is not lost"


def order_for(revision: int, before: RestoreOrder | None) -> RestoreOrder:
    """Return the order for a restore of a snapshot with this revision."""
    bump = plan.revision_bump(revision, before)
    return ORDER.model_copy(update={"begins_at": revision + bump, "bump": bump})


def test_default_revision_bump_equals_that_of_a_first_restore() -> None:
    assert ORDER.bump == plan.revision_bump(METADATA.revision, None)


def test_unknown_current_revision_is_not_reported_as_no_loss() -> None:
    assert "number of revisions is unknown, because no etcd member is reachable" in str(
        plan.loss(METADATA.revision, METADATA.time, None, NOW)
    )
    assert str(plan.loss(METADATA.revision, METADATA.time, METADATA.revision, NOW)) == "nothing"


def progress_of(**objects: object) -> Progress:
    encoded = {
        KEYS.prefix + key.replace("__", "/"): getattr(item, "encode", lambda: b"{}")() for key, item in objects.items()
    }
    return Progress.read(ORDER, "u", encoded)


def test_progress_beyond_a_majority_is_shown_out_of_all_members() -> None:
    prepared = {f"prepared__{name}": Preparation() for name in ORDER.members}
    left = {f"left__{name}": Ended(revision=1) for name in ORDER.members}
    assert progress_of(**prepared, **left).stage().startswith("3 of 3 members have switched to the restored data")


@pytest.mark.parametrize(
    ("address", "services", "refused"),
    [
        ("10.96.0.1", "10.96.0.0/16", False),
        ("10.96.0.1", "10.96.0.0/12", False),
        ("10.43.0.1", "10.96.0.0/16", True),
        ("10.97.0.1", "10.96.0.0/12", True),
        ("", "10.96.0.0/16", False),
        ("10.43.0.1", None, False),
    ],
)
def test_file_with_a_different_service_cidr_is_refused(
    address: str, services: str | None, refused: bool, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    service = PROTOBUF + field(2, field(1, field(1, b"kubernetes")) + field(2, field(3, address.encode())))
    file = tmp_path / "db"
    file.write_bytes(database([Entry(b"/registry/services/specs/default/kubernetes", service, deleted=False)]))
    storage = ClusterStorage("u", MemoryCloud())
    monkeypatch.setattr(restore_source, "inspect", lambda *_, **__: Contents("s", 1, 2, 3, "3.7.0"))
    monkeypatch.setattr(restore_source, "binary", Path)
    stash = {
        "type": "pulumi:index:Stash",
        "outputs": {"input": {"cloud": "local", "controlPlane": "self-managed", "network.serviceCidr": services}},
    }
    engine = cast(Engine, DeployedEngine(stash) if services else DeployedEngine())
    message = rf"address {address}, which does not match this stack's kube-ha:network.serviceCidr \({services}\)"
    with pytest.raises(RefusedError, match=message) if refused else nullcontext():
        restore.select_source(engine, storage, restore.RestoreOptions(source=file), tmp_path)


def test_second_restore_is_refused_with_the_progress_of_the_first() -> None:
    with pytest.raises(
        RefusedError, match=r"30 s ago and is still in progress: 1 of 2 members have the snapshot.*--supersede"
    ):
        plan.require_no_active_restore(progress_of(prepared__a=Preparation()), NOW)
    plan.require_no_active_restore(None, NOW)
    plan.require_no_active_restore(progress_of(finished=Finished(member="a")), NOW)


def test_failed_restore_does_not_block_the_next_one() -> None:
    failed = progress_of(prepared__a=Preparation(error="damaged"), prepared__b=Preparation(error="damaged"))
    plan.require_no_active_restore(failed, NOW)


def test_generation_is_never_reused() -> None:
    record = Record(generation=4, token="t", members=MEMBERS, state=State.FORMED)  # noqa: S106
    assert plan.next_generation(record, None, NOW) == 5
    assert plan.next_generation(record, ORDER, NOW) == 5
    assert plan.next_generation(record, ORDER.model_copy(update={"generation": 7, "withdrawn": "x"}), NOW) == 8
    lost = record.model_copy(update={"generation": 1, "state": State.FORMING, "joined": {}})
    assert plan.next_generation(lost, None, NOW) > NOW, "an offline machine may have any earlier generation"


@given(st.lists(st.tuples(st.booleans(), st.integers(0, REVISIONS - 1)), min_size=1, max_size=8))
def test_revision_is_never_reused(restores: list[tuple[bool, int]]) -> None:
    """Each restore uses either the first snapshot or the latest state, and is followed by any number of writes."""
    first, order, end = 7, None, 500
    for again, writes in restores:
        revision = first if again else end
        bump = plan.revision_bump(revision, order)
        assert revision + bump > end
        order = ORDER.model_copy(update={"begins_at": revision + bump})
        end = order.begins_at + writes


def test_nothing_stops_before_a_majority_has_the_snapshot() -> None:
    assert not progress_of(prepared__a=Preparation()).is_prepared
    assert progress_of(prepared__a=Preparation(), prepared__c=Preparation()).is_prepared
    assert not progress_of(prepared__a=Preparation(), prepared__c=Preparation(error="x")).is_prepared


@given(st.dictionaries(st.sampled_from(["a", "b", "c"]), st.sampled_from(["", "damaged"])))
def test_restore_is_never_both_prepared_and_impossible(preparations: dict[str, str]) -> None:
    progress = progress_of(**{f"prepared__{name}": Preparation(error=error) for name, error in preparations.items()})
    assert not (progress.is_prepared and progress.is_impossible)
    if len(preparations) == 3:
        assert progress.is_prepared or progress.is_impossible


def test_the_old_history_ends_at_the_highest_revision_that_a_member_had() -> None:
    assert progress_of(left__a=Ended(revision=7), left__b=Ended(revision=9), left__c=Ended(revision=0)).ended_at == 9
    assert progress_of(left__a=Ended(revision=0)).ended_at is None


def test_masters_are_found_from_presence_records() -> None:
    assert masters([{"machine": "b", "role": "master"}, {"machine": "m", "role": "member"}]) == ("b",)
