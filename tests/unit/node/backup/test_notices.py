"""Idle agents poll one object, and a command's notice makes them look for its request at once."""

from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from kube_ha.cli.backup import live_revisions
from kube_ha.node.backup import restore_step as restore
from kube_ha.node.backup.changes import LAG_SECONDS, Change
from kube_ha.node.backup.merged_changes import MARKER, Merger
from kube_ha.node.backup.objects import undelete
from kube_ha.node.backup.replay import ReplayError
from kube_ha.node.backup.snapshots import Request, RequestKind, Response, SnapshotKeys
from kube_ha.node.base import notice_watch, requests
from kube_ha.node.base.background import Background
from kube_ha.node.base.notice_watch import NoticeWatch
from kube_ha.node.etcd.record import Keys, RestoreOrder
from kube_ha.operations.backup.requests import notify_machines, request_and_wait
from kube_ha.operations.base.object_store import ClusterStorage
from tests.support.agent.recorded import first_master

KEYS = SnapshotKeys("u1")
ORDER = RestoreOrder(generation=2, token="t", members={"a": "https://a:2380"}, snapshot="s", sha256="0")  # noqa: S106


@pytest.fixture
def context(tmp_path):
    return first_master(tmp_path)


@pytest.fixture
def storage(context):
    return ClusterStorage("u1", context.cloud)


def test_only_a_new_notice_wakes_the_steps_and_shortens_the_interval(context, storage):
    watch = NoticeWatch()
    notify_machines(storage)
    assert (watch.poll(context), watch.poll(context)) == (notice_watch.IDLE_SECONDS,) * 2
    assert context.notices.count == 0
    notify_machines(storage)
    context.cloud.down = True
    assert watch.poll(context) == notice_watch.IDLE_SECONDS
    context.cloud.down = False
    assert (watch.poll(context), watch.poll(context)) == (notice_watch.ACTIVE_SECONDS,) * 2
    assert context.notices.count == 1
    assert context.wake.is_set()


def test_notice_that_arrives_during_the_work_ends_the_next_pause(context):
    def work():
        if context.notices.count:
            raise SystemExit
        context.notices.announce()

    with pytest.raises(SystemExit):
        Background(context, "test", work, 3600, serves_requests=True)._forever()


def test_restore_order_is_read_again_after_a_notice_or_else_after_the_interval(context, monkeypatch):
    clock = SimpleNamespace(monotonic=lambda: 0)
    monkeypatch.setattr(restore, "time", clock)
    notified, unaware = restore.Orders(), restore.Orders()
    assert notified.current(context) is None
    context.notices.announce()
    assert unaware.current(context) is None
    context.cloud.put(Keys("u1").restore, ORDER.encode())
    assert (notified.current(context), unaware.current(context)) == (ORDER, None)
    clock.monotonic = lambda: restore.ORDER_SECONDS
    assert unaware.current(context) == ORDER


def test_next_request_waits_until_the_answered_request_is_deleted(context, storage, monkeypatch):
    kind = RequestKind.UNDELETE
    context.cloud.put(KEYS.request(kind), Request(id="preview").encode())
    context.cloud.put(KEYS.response(kind), Response(id="preview", snapshot="s").encode())
    monkeypatch.setattr("time.sleep", lambda _: context.cloud.delete(KEYS.request(kind)))

    def respond(_):
        assert context.cloud.get(KEYS.notice)
        requests.respond(context, kind, Response(id=requests.pending(context, kind).id, snapshot="done"))

    assert request_and_wait(storage, kind, respond, carry_out=True).snapshot == "done"


@pytest.mark.parametrize(("preview", "pauses"), [("here", 0), ("", 0), ("elsewhere", 1)])
def test_node_that_served_the_preview_gets_a_head_start(context, monkeypatch, preview, pauses):
    monkeypatch.setattr(undelete, "_previews", {("here", "s", 0, "shop", ""): undelete.Selection([], [], [], 0)})
    monkeypatch.setattr(undelete, "handle_request", lambda context, request, kind: Response(id=request.id))
    monkeypatch.setattr("time.sleep", sleep := Mock())
    context.cloud.put(KEYS.request(RequestKind.UNDELETE), Request(id="r", preview=preview).encode())
    undelete.Undelete().look(context)
    assert (sleep.call_count, requests.pending(context, RequestKind.UNDELETE)) == (pauses, None)


def test_objects_of_an_abandoned_preview_leave_the_memory(context, monkeypatch):
    selection = undelete.Selection([], [], [], 0, read_at=float("-inf"))
    monkeypatch.setattr(undelete, "_previews", previews := {("here", "s", 0, "shop", ""): selection})
    undelete.Undelete().look(context)
    assert not previews


@pytest.mark.parametrize(("newest", "waited"), [(7, 1), (9, LAG_SECONDS), (None, LAG_SECONDS)])
def test_command_waits_only_until_the_newest_revision_is_recorded(context, storage, monkeypatch, newest, waited):
    pauses = []
    clock = SimpleNamespace(monotonic=lambda: sum(pauses), sleep=pauses.append)
    for module in ("kube_ha.cli.backup.live_revisions", "kube_ha.node.base.waiting"):
        monkeypatch.setattr(f"{module}.time", clock)
    context.cloud.put(Keys("u1").presence("master-1"), b'{"address": "a"}')
    monkeypatch.setattr(live_revisions, "revision_at", lambda address, timeout: newest)
    monkeypatch.setattr(live_revisions, "uploaded_revision", lambda address: 7 if sum(pauses) >= 1 else 6)
    live_revisions.await_recorded_changes(storage, 0)
    assert sum(pauses) == waited


def test_merged_changes_keep_the_last_write_of_each_key_and_refuse_a_gap(monkeypatch):
    monkeypatch.setattr("kube_ha.node.backup.merged_changes.MAX_KEYS", 2)
    changes = [Change(6, b"a", b"1"), Change(7, b"a", b"2"), Change(8, b"b", b"3"), Change(8, b"a", deleted=True)]
    merger = Merger(5)
    assert [change for change in merger.merge(changes) if change.key != MARKER.key] == [
        Change(6, b"a", b"2"), Change(6, b"b", b"3"), Change(7, b"a", deleted=True),
    ]  # fmt: skip
    assert merger.revision == 8
    with pytest.raises(ReplayError, match="revision 7 is missing"):
        list(Merger(5).merge([changes[0], changes[2]]))
