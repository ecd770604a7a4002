"""The writes between snapshots, read back from the object store."""

import zlib
from collections.abc import Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from itertools import islice
from typing import Final

from kube_ha.node.agent.backup.snapshot_store import Objects
from kube_ha.node.agent.cloud import NotFoundError
from kube_ha.node.etcd.changes import Change, ChangeKeys, Segment, unpacked

TOGETHER: Final = 16
"""Segments that are fetched at once: a day has thousands, and each takes its way there and back."""


class BrokenSegmentError(Exception):
    """A segment is not what was written, or was deleted since it was listed."""


class ChangeStore:
    """One cluster's. Every method raises `CloudError` where the store does not answer or refuses."""

    def __init__(self, objects: Objects, uid: str) -> None:
        self._objects = objects
        self._keys = ChangeKeys(uid)

    def segments(self) -> list[Segment]:
        """The stored segments, by time."""
        return self._keys.segments(entry.key for entry in self._objects.list(self._keys.prefix))

    def read(self, segments: Iterable[Segment], after: int = 0) -> Iterator[Change]:
        """Their changes from the revision that follows `after` on, each once.

        Raises:
            BrokenSegmentError: the next one is damaged; all before it were given.
        """
        waiting = iter(segments)
        with ThreadPoolExecutor(TOGETHER) as pool:
            while some := list(islice(waiting, TOGETHER)):
                for segment, content in zip(some, pool.map(self._content, some), strict=True):
                    try:
                        found = [one for one in unpacked(content) if one.revision > after]
                    except (ValueError, zlib.error):
                        raise BrokenSegmentError(f"{segment.name} is damaged") from None
                    yield from found
                    after = max(after, segment.last)

    def _content(self, segment: Segment) -> bytes:
        """Nothing where it was deleted since it was listed, which no segment is."""
        try:
            return self._objects.get(self._keys.segment(segment))[0]
        except NotFoundError:
            return b""
