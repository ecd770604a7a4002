"""Segments of changes: their names, their content, and what they lead to."""

import gzip
from contextlib import suppress

import pytest
from hypothesis import given
from hypothesis import strategies as st

from kube_ha.node.etcd.changes import Segment, SegmentWriter, change, following, last_reachable_revision, read_segment
from kube_ha.node.etcd.protobuf import field, fields


def event(revision: int, key: bytes, value: bytes = b"", *, deleted: bool = False) -> bytes:
    """As etcd's watch says it."""
    return (field(1, 1) if deleted else b"") + field(2, field(1, key) + field(3, revision) + field(5, value))


def test_what_is_packed_comes_out_with_its_times() -> None:
    packing = SegmentWriter()
    packing.add(event(7, b"a", b"x" * 300), 7, 1000.5)
    packing.add(event(8, b"b", deleted=True), 8, 1000.5)
    packing.add(event(9, b"a"), 9, 1002)
    segment, content = packing.finish()
    assert segment == Segment(1002, 7, 9)
    found = list(read_segment(content))
    assert [(one.revision, one.key, one.deleted, one.time) for one in found] == [
        (7, b"a", False, 1000.5), (8, b"b", True, 1000.5), (9, b"a", False, 1002),
    ]  # fmt: skip
    assert found[0].value == b"x" * 300


def test_a_name_says_what_is_inside() -> None:
    one = Segment(1_800_000_000, 12, 345)
    assert one.name == "20270115T080000Z-12-345.gz"
    assert Segment.parse(one.name) == one
    assert Segment.parse("lock.json") is None
    assert Segment.parse("20271315T080000Z-12-345.gz") is None


@pytest.mark.parametrize(
    ("ranges", "revision", "end"),
    [
        ([(11, 15), (16, 20)], 10, 20),
        ([(16, 20), (11, 15)], 10, 20),
        ([(11, 15), (17, 20)], 10, 15),
        ([(5, 12), (11, 15), (11, 13), (14, 20)], 10, 20),
        ([(12, 15)], 10, 10),
        ([(1, 10)], 10, 10),
        ([], 10, 10),
    ],
    ids=["in order", "out of order", "gap", "overlap", "gap at once", "all older", "none"],
)
def test_segments_lead_as_far_as_no_revision_is_missing(ranges: list[tuple[int, int]], revision: int, end: int) -> None:
    segments = [Segment(0, *each) for each in ranges]
    assert last_reachable_revision(segments, revision) == end
    assert all(one.last > revision for one in following(segments, revision))


def test_no_event_is_no_change() -> None:
    with pytest.raises(ValueError, match="number without an end"):
        change(b"\xff")


@given(st.lists(st.tuples(st.integers(1, 2**29 - 1), st.integers(0, 2**64 - 1) | st.binary(max_size=300)), max_size=5))
def test_any_fields_are_read_as_they_were_written(written: list[tuple[int, int | bytes]]) -> None:
    assert list(fields(b"".join(field(*one) for one in written))) == written


@given(st.binary())
def test_any_content_is_read_or_refused(content: bytes) -> None:
    for nested in (content, field(2, content), field(2, field(2, content))):
        with suppress(ValueError):
            list(read_segment(gzip.compress(nested)))
