"""What is read from a database's own pages; and a damaged one is refused, whatever is damaged."""

import struct
from pathlib import Path

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from kube_ha.cli import etcd_file
from kube_ha.cli.etcd_file import (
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
    """A page of flags, keys and values, as bbolt lays it out."""
    page, content = HEADER.pack(number, IS_LEAF, len(entries), 0), b""
    for index, (flags, key, value) in enumerate(entries):
        offset = 16 * (len(entries) - index) + len(content)
        page += struct.pack("<IIII", flags, offset, len(key), len(value))
        content += key + value
    return (page + content).ljust(PAGE, b"\0")


def branch(number: int, pages: list[int]) -> bytes:
    return (
        HEADER.pack(number, IS_BRANCH, len(pages), 0) + b"".join(struct.pack("<IIQ", 0, 0, one) for one in pages)
    ).ljust(PAGE, b"\0")


def meta(number: int, pages: int, transaction: int) -> bytes:
    said = META.pack(MAGIC, 2, PAGE, 0, 2, 0, 0, pages, transaction, 0)[:-8]
    return (HEADER.pack(number, 4, 0, 0) + said + struct.pack("<Q", etcd_file._fnv(said))).ljust(PAGE, b"\0")


def stored(revision: int, entry: Entry) -> tuple[int, bytes, bytes]:
    """A revision as etcd keeps it."""
    key = struct.pack(">Q", revision) + b"_" + bytes(8) + (b"t" if entry.deleted else b"")
    value = b"\x0a" + bytes([len(entry.key)]) + entry.key
    return 0, key, value if entry.deleted else value + b"\x2a" + bytes([len(entry.value)]) + entry.value


def database(entries: list[Entry]) -> bytes:
    """Two leaves under a branch; the newer of two meta pages counts."""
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
def test_a_damaged_file_is_refused_or_read_and_never_read_for_ever(
    tmp_path: Path, changes: list[tuple[int, int]]
) -> None:
    file = tmp_path / "db"
    content = bytearray(database([Entry(b"/registry/secrets/a", b"v", deleted=False)] * 20))
    for place, change in changes:
        content[place] ^= change
    file.write_bytes(content)
    try:
        assert len(list(newest_first(file))) < 100_000
    except DatabaseError as error:
        assert str(error).startswith("db: ")


def test_a_branch_that_leads_back_and_a_file_that_ends_early_are_damage(tmp_path: Path) -> None:
    file, whole = tmp_path / "db", database([])
    for content in (whole[: 3 * PAGE] + branch(3, [3, 3]) + whole[4 * PAGE :], whole[: 5 * PAGE], b"text", b""):
        file.write_bytes(content)
        with pytest.raises(DatabaseError):
            list(newest_first(file))


def test_what_was_deleted_since_does_not_come_along(tmp_path: Path) -> None:
    file, nodes = tmp_path / "db", b"/registry/minions/"
    written = [
        Entry(nodes + b"gone", b"x", deleted=False), Entry(nodes + b"here", b"x", deleted=False),
        Entry(b"/registry/secrets/a/b", b"old", deleted=False), Entry(b"/registry/secrets/a/b", b"new", deleted=False),
        Entry(nodes + b"gone", b"", deleted=True),
    ]  # fmt: skip
    file.write_bytes(database(written))
    found = summarize(file)
    assert (found.secret, found.names) == (b"new", {"Nodes": ["here"]})
