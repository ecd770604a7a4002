"""The embedded store, with real etcd members."""

import http.client
import itertools
import shutil
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from math import inf

import pytest

from kube_ha.drills.results.linearizability import Event, is_linearizable
from kube_ha.node.backup.snapshots import SnapshotKeys
from kube_ha.node.base import cluster_ca
from kube_ha.node.base.cloud import AccessDeniedError, CloudError, ConflictError, NotFoundError
from kube_ha.node.base.waiting import retry_call, wait_until
from kube_ha.node.hosts.adapter import Hosts
from kube_ha.node.hosts.layout import STORE_CLIENT_PORT, STORE_FILES_PORT
from kube_ha.node.hosts.release import Archives, HostRole, Release
from kube_ha.node.hosts.rewrapping import rewrap
from kube_ha.node.hosts.store import copies, objects
from kube_ha.node.hosts.store.keeper import list_members
from kube_ha.toolchain.cache import binary
from tests.support.agent.conformance import Conformance
from tests.support.hosts.store import Store

LARGE = bytes(range(256)) * 4000


def started(folder):
    store = Store(folder)
    with closing(store):
        store.await_healthy()
        yield store


@pytest.fixture(scope="module")
def shared(tmp_path_factory):
    yield from started(tmp_path_factory.mktemp("store"))


@pytest.fixture
def store(tmp_path):
    yield from started(tmp_path)


def eventually(call):
    """Wait for the end of an election."""
    return retry_call(call, CloudError, lambda error: "quorum" in str(error), 60, 0.2)


def adapter(store, key="first", *older):
    archives = Archives(userland="u", libraries="l", agent="a")
    place = {"name": "a", "address": store.wanted[0], "zone": "a", "role": HostRole.CONTROL_PLANE}
    secrets = {"wrapping-key": key, "older-wrapping-keys": " ".join(older)}
    return Hosts(
        Release(uid="u", **place, archives=archives, files=(), overlay=None, secrets=secrets), store.hosts[0].client()
    )


class TestAdapter(Conformance):
    @pytest.fixture
    def cloud(self, shared):
        return adapter(shared)


def test_rewrapped_recovery_keys_keep_their_order_and_locks_and_the_old_key_opens_none(shared):
    old, new, undone = adapter(shared), adapter(shared, "second", "first"), adapter(shared, "third")
    prefix, contents = SnapshotKeys("u").recovery, {"b": b"small", "a": LARGE[:5000]}
    for name, content in contents.items():
        old.put(prefix + name, old.wrap(content), retain_until=time.time() + 3600)
    undone.put(prefix + "c", undone.wrap(b"never used"))
    rewrap(new)
    listed = new.list(prefix)
    assert [entry.key[-1] for entry in sorted(listed, key=lambda entry: entry.modified)] == ["c", "b", "a"]
    for name, content in contents.items():
        assert new.unwrap(new.get(prefix + name)[0]) == content
        with pytest.raises(AccessDeniedError, match="lacks the wrapping key"):
            old.unwrap(old.get(prefix + name)[0])
        with pytest.raises(AccessDeniedError, match="locked"):
            new.delete(prefix + name)
    rewrap(new)
    assert new.list(prefix) == listed


def test_exactly_one_of_many_racing_writers_wins(shared):
    def create(number):
        try:
            return shared.hosts[number % 3].client().put("race.json", b"%d" % number, if_absent=True)
        except ConflictError:
            return None

    with ThreadPoolExecutor(12) as pool:
        (winner,) = filter(None, pool.map(create, range(12)))
    assert shared.hosts[0].client().get("race.json")[1] == winner


def test_a_listing_spans_pages_and_can_start_in_the_middle(shared, monkeypatch):
    monkeypatch.setattr(objects, "PAGE", 2)
    client = shared.hosts[0].client()
    for key in ("pages/1", "pages/2", "pages/3", "pages/4", "pages/é", "pages0"):
        client.put(key, b"")
    assert [entry.key[6:] for entry in client.list("pages/")] == list("1234é")
    assert [key[6:] for key, _ in client.scan("pages/", "pages/3")] == list("34é")


def test_a_locked_object_cannot_be_deleted_or_replaced(shared):
    client = shared.hosts[0].client()
    client.put("locked", b"1", retain_until=time.time() + 3600)
    client.put("expired", b"1", retain_until=time.time() - 1)
    client.delete("expired")
    for change in (lambda: client.delete("locked"), lambda: client.put("locked", b"2")):
        with pytest.raises(AccessDeniedError):
            change()


@pytest.mark.parametrize("port", [STORE_CLIENT_PORT, STORE_FILES_PORT])
def test_a_client_without_a_certificate_is_refused(shared, port):
    context = cluster_ca.tls_context(shared.hosts[0].credentials.authority)
    with closing(http.client.HTTPSConnection(shared.wanted[0], port, context=context)) as connection:  # noqa: SIM117
        with pytest.raises(OSError, match=r"(?i)certificate|reset|pipe|closed|EOF"):  # noqa: PT012, RUF100
            connection.request("GET", "/time")
            connection.getresponse()


def test_files_survive_an_absent_host_and_a_damaged_copy(store, monkeypatch):
    first, second, third = store.hosts
    third.kill()
    eventually(lambda: first.client().list(""))
    first.client().put("large", LARGE)
    (copy,) = first.files.iterdir()
    copy.write_bytes(LARGE[::-1])
    assert first.client().get("large")[0] == LARGE

    third.start()
    store.await_healthy()
    keeping = copies.Copies(third.client(), third.files)
    keeping.synchronize()
    assert (third.files / copy.name).read_bytes() == LARGE
    second.client().delete("large")
    keeping.synchronize()
    assert (third.files / copy.name).exists(), "a file is written before its key, so it must not be deleted at once"
    monkeypatch.setattr(copies, "UNUSED_SECONDS", 0)
    keeping.synchronize()
    assert list(third.files.iterdir()) == []


def test_the_history_is_linearizable_while_members_die_and_lose_their_disks(store):
    values, history, is_done = itertools.count(1), [], False

    def use(host):
        client = host.client()
        while not is_done:
            value, start = next(values), time.monotonic()
            try:
                client.put("register", b"%d" % value)
                history.append(Event(start, time.monotonic(), value, write=True))
                start = time.monotonic()
                value = int(client.get("register")[0])
                history.append(Event(start, time.monotonic(), value, write=False))
            except CloudError:
                history.append(Event(start, inf, value, write=True))
            time.sleep(0.05)

    before = list_members(store.hosts[0].client())
    with ThreadPoolExecutor() as pool:
        users = [pool.submit(use, host) for host in store.hosts]
        try:
            for host in store.hosts:
                host.kill()
                shutil.rmtree(host.member.data)
                host.start()
                store.await_healthy()
        finally:
            is_done = True
    assert [user.result() for user in users] == [None] * 3
    assert any(not event.write for event in history)
    assert is_linearizable(history)
    assert not set(before) & set(list_members(store.hosts[0].client()))


def test_a_member_with_a_damaged_database_is_rebuilt_and_a_dead_host_is_replaced(store):
    first, second, third = store.hosts
    first.client().put("kept", b"1")
    first.kill()
    first.member.database.write_bytes(b"x" * 65536)
    first.start()
    store.await_healthy()
    second.kill()
    store.wanted.remove(second.address)
    (fourth := store.add()).start()
    store.await_healthy(first, third, fourth)
    assert wait_until(lambda: {member.address for member in list_members(first.client())} == set(store.wanted), 60, 1)
    assert fourth.client().get("kept")[0] == b"1"


def test_two_blank_hosts_report_an_error_and_not_an_absence_until_the_store_is_founded_again(store, tmp_path):
    first, second, survivor = store.hosts
    survivor.client().put("kept", b"1")
    for host in (first, second):
        host.kill()
        shutil.rmtree(host.member.data)
        host.start()
    with pytest.raises(CloudError) as failure:
        first.client().get("never-written")
    assert not isinstance(failure.value, NotFoundError)
    assert (first.member.voters(), survivor.member.voters()) == (None, sorted(store.wanted))

    for host in (first, survivor):
        host.kill()
    seed = shutil.copy(survivor.member.database, tmp_path / "seed.db")
    for host in (first, survivor):
        host.member.found("second", store.wanted, (binary("etcdutl"), seed))
        host.start()
    store.await_healthy()
    assert second.client().get("kept")[0] == b"1"
