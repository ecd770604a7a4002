"""Reading etcd's bbolt database file directly, and rejecting corrupt files."""

import struct
from pathlib import Path

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from kube_ha.cli.backup import etcd_file
from kube_ha.cli.backup.etcd_file import (
    HEADER,
    IS_BRANCH,
    IS_BUCKET,
    IS_LEAF,
    MAGIC,
    META,
    DatabaseError,
    Entry,
    newest_first,
    summarize,
)

PAGE = 4096
quick = settings(max_examples=80, deadline=None, suppress_health_check=[HealthCheck.function_scoped_fixture])


def leaf(number: int, entries: list[tuple[int, bytes, bytes]]) -> bytes:
    """Return a bbolt leaf page with the given (flags, key, value) entries."""
    page, content = HEADER.pack(number, IS_LEAF, len(entries), 0), b""
    for index, (flags, key, value) in enumerate(entries):
        offset = 16 * (len(entries) - index) + len(content)
        page += struct.pack("<IIII", flags, offset, len(key), len(value))
        content += key + value
    return (page + content).ljust(PAGE, b"\0")


def branch(number: int, pages: list[int]) -> bytes:
    return (
        HEADER.pack(number, IS_BRANCH, len(pages), 0) + b"".join(struct.pack("<IIQ", 0, 0, page) for page in pages)
    ).ljust(PAGE, b"\0")


def meta(number: int, pages: int, transaction: int) -> bytes:
    packed = META.pack(MAGIC, 2, PAGE, 0, 2, 0, 0, pages, transaction, 0)[:-8]
    return (HEADER.pack(number, 4, 0, 0) + packed + struct.pack("<Q", etcd_file._fnv(packed))).ljust(PAGE, b"\0")


def stored(revision: int, entry: Entry) -> tuple[int, bytes, bytes]:
    """Return the leaf entry in which etcd stores a revision."""
    key = struct.pack(">Q", revision) + b"_" + bytes(8) + (b"t" if entry.deleted else b"")
    value = b"\x0a" + bytes([len(entry.key)]) + entry.key
    return 0, key, value if entry.deleted else value + b"\x2a" + bytes([len(entry.value)]) + entry.value


def database(entries: list[Entry]) -> bytes:
    """Return a database with two meta pages, one branch page and two leaves of revisions."""
    half = len(entries) // 2
    rows = [stored(revision, entry) for revision, entry in enumerate(entries, start=2)]
    pages = [
        meta(0, 6, 7), meta(1, 6, 8), leaf(2, [(IS_BUCKET, b"key", struct.pack("<QQ", 3, 0)), (0, b"other", b"")]),
        branch(3, [4, 5]), leaf(4, rows[:half]), leaf(5, rows[half:]),
    ]  # fmt: skip
    return b"".join(pages)


short = st.binary(min_size=1, max_size=40)
entries = st.lists(
    st.one_of(st.builds(Entry, short, short, st.just(False)), st.builds(Entry, short, st.just(b""), st.just(True))),
    max_size=30,
)


@quick
@given(entries)
def test_revisions_are_read_newest_first(tmp_path: Path, written: list[Entry]) -> None:
    file = tmp_path / "db"
    file.write_bytes(database(written))
    assert list(newest_first(file)) == written[::-1]


@quick
@given(st.lists(st.tuples(st.integers(0, 6 * PAGE - 1), st.integers(1, 255)), min_size=1, max_size=4))
def test_reading_a_corrupt_file_terminates_or_raises_database_error(
    tmp_path: Path, changes: list[tuple[int, int]]
) -> None:
    file = tmp_path / "db"
    content = bytearray(database([Entry(b"/registry/secrets/a", b"v", deleted=False)] * 20))
    for offset, change in changes:
        content[offset] ^= change
    file.write_bytes(content)
    try:
        assert len(list(newest_first(file))) < 100_000
    except DatabaseError as error:
        assert str(error).startswith("db: ")


def test_cyclic_branch_and_truncated_file_are_rejected(tmp_path: Path) -> None:
    file, intact = tmp_path / "db", database([])
    for content in (intact[: 3 * PAGE] + branch(3, [3, 3]) + intact[4 * PAGE :], intact[: 5 * PAGE], b"text", b""):
        file.write_bytes(content)
        with pytest.raises(DatabaseError):
            list(newest_first(file))


def test_summary_omits_deleted_objects(tmp_path: Path) -> None:
    file, nodes = tmp_path / "db", b"/registry/minions/"
    written = [
        Entry(nodes + b"gone", b"x", deleted=False), Entry(nodes + b"here", b"x", deleted=False),
        Entry(b"/registry/secrets/a/b", b"old", deleted=False), Entry(b"/registry/secrets/a/b", b"new", deleted=False),
        Entry(nodes + b"gone", b"", deleted=True),
    ]  # fmt: skip
    file.write_bytes(database(written))
    summary = summarize(file)
    assert (summary.secret, summary.names) == (b"new", {"Nodes": ["here"]})


def with_long_leaf(file: Path, written: list[Entry], overflow: int) -> Path:
    """Write a database whose only leaf of revisions fills two pages, and claims `overflow` pages after its first."""
    rows = leaf(3, [stored(revision, entry) for revision, entry in enumerate(written, start=2)])[HEADER.size :]
    buckets = leaf(2, [(IS_BUCKET, b"key", struct.pack("<QQ", 3, 0))])
    content = meta(0, 5, 7) + meta(1, 5, 8) + buckets + HEADER.pack(3, IS_LEAF, len(written), overflow) + rows
    file.write_bytes(content.ljust(5 * PAGE, b"\0"))
    return file


@pytest.mark.parametrize("wrong_overflow", [0, 2**32 - 1])
def test_a_leaf_is_read_with_exactly_its_overflow_pages(tmp_path: Path, wrong_overflow: int) -> None:
    written = [Entry(b"key-%d" % number, b"x" * 100, deleted=False) for number in range(50)]
    assert list(newest_first(with_long_leaf(tmp_path / "whole.db", written, 1))) == written[::-1]
    with pytest.raises(DatabaseError, match="damaged"):
        list(newest_first(with_long_leaf(tmp_path / "damaged.db", written, wrong_overflow)))
