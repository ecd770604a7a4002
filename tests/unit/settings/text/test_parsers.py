"""Parsers of our own read what was written, and answer anything else in the way that they promise."""

import gzip
import json
import socket
import struct
from contextlib import suppress
from datetime import UTC, datetime
from types import SimpleNamespace
from typing import Any, cast

from hypothesis import example, given, settings
from hypothesis import strategies as st

from kube_ha.cli.backup import changes, etcd_file, stored
from kube_ha.drills.clients import http2, record
from kube_ha.node.addons import addons
from kube_ha.node.backup.changes import Segment, read_segment
from kube_ha.node.backup.snapshots import Snapshot
from kube_ha.node.base import sock_diag
from kube_ha.node.etcd import defragmentation
from kube_ha.node.etcd.client import grpc
from kube_ha.node.etcd.client.protobuf import field
from kube_ha.node.etcd.slow import sync_times
from kube_ha.operations.base.refused import RefusedError
from kube_ha.settings import load_balancer
from kube_ha.settings.stack import Settings, SettingsError, load
from kube_ha.settings.text.errors import fields, group_at

quick = settings(max_examples=60)
counts = st.integers(0, 2**32 - 1)
words = st.from_regex(r"[a-z][a-z0-9-]{0,8}", fullmatch=True)
messages = st.recursive(
    st.binary(max_size=6),
    lambda inner: st.lists(st.builds(field, st.sampled_from([1, 2, 3, 4, 9, 17]), inner | counts)).map(b"".join),
    max_leaves=8,
)
documents = st.recursive(
    st.none() | st.booleans() | st.integers(-1, 9) | st.text(max_size=5),
    lambda inner: st.lists(inner, max_size=2) | st.dictionaries(st.sampled_from(["name", "time"]), inner),
    max_leaves=4,
)
SETTINGS = [(key, inner) for key in fields(Settings) for inner in ("", *fields(group_at(Settings, (key,))))]


@settings(max_examples=300)
@given(st.sampled_from(["local", "aws"]), st.sampled_from(SETTINGS), documents)
@example("local", ("zones", ""), "")
def test_any_value_of_any_setting_is_taken_or_refused(cloud: str, setting: tuple[str, str], value: Any) -> None:
    key, inner = setting
    config = {"cloud": cloud, "scenario": "production", "region": "local" if cloud == "local" else "eu-west-1"}
    config[key] = json.dumps({inner: value}) if inner else value if isinstance(value, str) else json.dumps(value)
    with suppress(SettingsError):
        load({f"kube-ha:{name}": text for name, text in config.items()})


@quick
@given(st.text("0123456789.:a-", max_size=20) | st.ip_addresses(v=4).map(str))
def test_an_endpoint_is_refused_or_has_a_port_and_reads_as_itself(text: str) -> None:
    try:
        found = load_balancer.host_and_port(text)
    except ValueError:
        return
    assert 0 < int(found.partition(":")[2]) < 2**16
    assert load_balancer.host_and_port(found) == found


@quick
@given(st.text() | st.from_regex(r"[0-9]{1,5} ?[smhdw]", fullmatch=True))
def test_any_span_is_in_the_past_or_refused(text: str) -> None:
    now = datetime(2026, 12, 18, 23, 59, 59, tzinfo=UTC)
    with suppress(RefusedError):
        assert changes.parse_since(text, now) <= now.timestamp()


@quick
@given(st.text() | st.from_regex(r"20[0-9]{2}[01][12][0-3]1T[0-2]35959Z-1[0-9](-[0-9]\.gz)?", fullmatch=True))
def test_any_name_in_the_bucket_is_ours_or_left_alone(name: str) -> None:
    for kind in (Snapshot, Segment):
        if (found := kind.parse(name)) is not None:
            assert kind.parse(found.name) == found


@quick
@given(messages)
def test_any_segment_is_read_or_refused(content: bytes) -> None:
    with suppress(ValueError):
        assert all(isinstance(one.key, bytes) for one in read_segment(gzip.compress(content)))


@quick
@given(words, st.just("") | words, words, st.sampled_from(["", "example.com"]))
def test_a_key_says_which_object_it_is(kind: str, namespace: str, name: str, group: str) -> None:
    key = "/".join(filter(None, ("/registry", group, f"{kind}-s", namespace, name)))
    assert stored.parse_key(key.encode()) == stored.Name(f"{kind}-s", namespace, name, group)


@quick
@given(
    st.binary()
    | messages.map(lambda metadata: stored.PROTOBUF + field(2, field(1, metadata)))
    | documents.map(lambda entries: json.dumps({"metadata": {"managedFields": entries}}).encode())
)
@example(stored.PROTOBUF + field(2, field(1, field(17, 2**63))))
@example(b'{"metadata": {"managedFields": [null]}}')
def test_no_stored_value_ends_a_listing(value: bytes) -> None:
    assert isinstance(stored.is_terminating(value), bool)
    assert isinstance(stored.last_manager(value), str)
    assert isinstance(stored.api_version(value), str)
    assert etcd_file.cluster_ip(value) == ""


@quick
@given(st.tuples(counts, counts, counts), st.text())
def test_a_version_is_read_and_other_text_is_refused(numbers: tuple[int, int, int], text: str) -> None:
    assert addons.parse_version("v{}.{}.{}".format(*numbers)) == numbers
    with suppress(addons.VersionError):
        assert len(addons.parse_version(text)) == 3


@quick
@given(st.tuples(counts, counts, counts), st.booleans(), st.permutations(range(8)))
def test_metrics_are_read_in_any_order(numbers: tuple[int, int, int], leads: bool, order: list[int]) -> None:
    one, two, three = numbers
    syncs = "etcd_disk_wal_fsync_duration_seconds"
    figures = [
        (f'etcd_server_id{{server_id="{one:x}"}}', 1), ("etcd_server_is_leader", leads), ("etcd_server_is_learner", 0),
        (f'{syncs}_bucket{{le="0.016"}}', one), (f'{syncs}_bucket{{le="0.064"}}', two), (f"{syncs}_count", three),
        ("etcd_mvcc_db_total_size_in_bytes", one), ("etcd_mvcc_db_total_size_in_use_in_bytes", two),
    ]  # fmt: skip
    text = "".join(f"# TYPE {name} gauge\n{name} {value:.10e}\n" for name, value in (figures[at] for at in order))
    assert sync_times.parse(text) == sync_times.MetricsSample(one, leads, True, sync_times.Syncs(*numbers))
    assert defragmentation.parse(text.splitlines()) == defragmentation.Size(one, two, leader=leads)


@quick
@given(st.lists(st.binary(max_size=9), max_size=3), counts, counts)
def test_a_connection_is_read_after_any_other_attributes(others: list[bytes], silent: int, sent: int) -> None:
    def attribute(kind: int, content: bytes) -> bytes:
        return struct.pack("=HH", 4 + len(content), kind) + content + bytes(-len(content) % 4)

    info = struct.pack("=52xI64xQ32x", silent, sent)
    body = bytes(72) + b"".join(attribute(1, one) for one in others) + attribute(sock_diag.INET_DIAG_INFO, info)
    found = sock_diag.parse_connection(body)
    assert (found.silent_seconds, found.sent_bytes) == (silent / 1000, sent)


class Recorded:
    """A socket on which etcd has said all, and that gives it in pieces."""

    def __init__(self, response: bytes, piece: int) -> None:
        self._pieces = (response[at : at + piece] for at in range(0, len(response), piece))

    def recv(self, _: int) -> bytes:
        return next(self._pieces, b"")

    def sendall(self, _: bytes) -> None: ...

    def settimeout(self, _: float | None) -> None: ...


def frame(kind: int, content: bytes, flags: int = 0, stream: int = 1) -> bytes:
    return len(content).to_bytes(3, "big") + bytes((kind, flags)) + stream.to_bytes(4, "big") + content


DATA, HEADERS, PING = 0, 1, 6
END_STREAM, END_HEADERS = 1, 4
RESPONSE_HEADERS = frame(HEADERS, b"\x88", END_HEADERS)
OK_TRAILERS = frame(HEADERS, b"\0\x0bgrpc-status\x010", END_HEADERS | END_STREAM)


def answers(response: bytes, piece: int) -> list[bytes]:
    connection = grpc.Connection(cast(socket.socket, Recorded(response, piece)))
    connection.open("etcdserverpb.Watch/Watch", b"")
    return list(iter(connection.receive, None))


@quick
@given(st.lists(st.binary(max_size=40), max_size=5), st.integers(1, 50), st.integers(1, 50))
def test_messages_of_etcd_come_whole_however_they_are_cut(sent: list[bytes], size: int, piece: int) -> None:
    body = b"".join(b"\0" + len(one).to_bytes(4, "big") + one for one in sent)
    ping = frame(PING, bytes(8), stream=0)
    frames = b"".join(frame(DATA, body[at : at + size]) + ping for at in range(0, len(body), size))
    assert answers(RESPONSE_HEADERS + frames + OK_TRAILERS, piece) == sent


@quick
@given(st.lists(st.builds(frame, st.integers(0, 9), st.binary(max_size=12), st.integers(0, 5), st.integers(0, 3))))
def test_any_frames_end_as_a_call_or_as_its_error(frames: list[bytes]) -> None:
    with suppress(grpc.GrpcError):
        answers(b"".join(frames), 7)
    with suppress(grpc.GrpcError):
        answers(RESPONSE_HEADERS + b"".join(frames), 7)


times = st.floats(0, 1e9)


@quick
@given(st.builds(record.Record, intended=times, sent=st.none() | times, end=times))
def test_a_drills_record_is_one_line_and_reads_as_it_was_written(one: record.Record) -> None:
    assert len(one.line().splitlines()) == 1
    assert record.parse(one.line()) == one


@quick
@given(st.lists(st.binary(max_size=300), max_size=6), st.integers(1, 40))
def test_frames_of_http2_are_whole_however_they_arrive(payloads: list[bytes], size: int) -> None:
    frames = [len(payload).to_bytes(3) + bytes(6) + payload for payload in payloads]
    stream, session = b"".join(frames), SimpleNamespace(_received=bytearray())
    pieces = [stream[at : at + size] for at in range(0, len(stream), size)]
    assert [frame for piece in pieces for frame in http2.Session._frames(session, piece)] == frames
