"""The `data-limit` step: warn before the data outgrows the memory or etcd's quota, and refuse its further growth."""

import math
import time
from collections import deque
from collections.abc import Iterable
from contextlib import ExitStack, suppress
from itertools import combinations
from typing import Final

from kube_ha.node.base.background import Background, PeriodicStep
from kube_ha.node.base.step import Context
from kube_ha.node.boot import host
from kube_ha.node.etcd.client.grpc import Connection, GrpcError
from kube_ha.node.kubernetes.api.kubectl import ReadError, local_kubectl
from kube_ha.node.overload import etcd_reader, refusal, restrictions, subjects, usage
from kube_ha.node.overload.api_memory import ApiMemory
from kube_ha.node.overload.budget import Budget
from kube_ha.node.overload.clients import find_writer
from kube_ha.node.overload.usage import Amount, Amounts, Group, Limit

COUNT_SECONDS: Final = 5.0
"""Interval between counts of the objects, for which etcd walks its whole index."""
GROWTH_SECONDS: Final = 20.0
FILL_SECONDS: Final = 900.0
"""The data grows fast if its growth in `GROWTH_SECONDS` would fill the whole limit within this time."""
EARLY_WARNING: Final = 0.2
"""Share of the limit from which fast growth causes a warning. Installing an operator stays below it."""
LONG_GROWTH_SECONDS: Final = 30.0
"""Time after which fast growth causes a warning at any share of the limit."""
REFUSAL_SECONDS: Final = 3.0
"""Usual time in which a refusal takes effect. `SETTLE_SECONDS` is the longest, with the requests in progress."""
SETTLE_SECONDS: Final = 40.0
WATCH_SECONDS: Final = 1.0
HISTORY_SECONDS: Final = 600.0
"""Time for which a write counts against its group. The API servers compact older history."""
SURVEY_SECONDS: Final = 10.0
SURVEY_PAUSE: Final = 60
"""Pause after a survey of the stored data, as a multiple of the survey's processor time."""
OUTDATED_GROWTH: Final = 1.3
DELETED_SHARE: Final = 0.1


class DataLimit(PeriodicStep):
    name = "data-limit"
    pause_seconds = 1.0

    def __init__(self) -> None:
        super().__init__()
        self._open = ExitStack()
        self._connection: Connection | None = None
        self._surveying: Background | None = None
        self._objects, self._counted_at = 0, -math.inf
        self._shares: deque[tuple[float, float]] = deque()
        self._writes: deque[tuple[float, Amounts]] = deque()
        self._stored: Amounts = {}
        self._next_survey = self._surveyed_share = self._peak_bytes = 0.0
        self._compact_to = 0
        self._steady_at = time.monotonic()
        self._full_since: float | None = None
        self._settled = Amount()
        self._memory = ApiMemory()
        self._refused: frozenset[Group] | None = None
        self._writer: tuple[Group | None, str] = (None, "")

    def run(self, context: Context) -> None:
        super().run(context)
        self._surveying = self._surveying or Background(context, "data-survey", lambda: self.survey(context), 2)
        self._surveying.start()

    def look(self, context: Context) -> None:
        try:
            self._connection = self._connection or self._open.enter_context(etcd_reader.connect(context))
            self._check(context, self._connection)
        except (OSError, GrpcError):
            # Other steps report an etcd that does not respond.
            self._connection = None
            self._open.close()

    def _check(self, context: Context, connection: Connection) -> None:
        limit, now = limit_of(context), time.monotonic()
        status = etcd_reader.status(connection)
        if now - self._counted_at >= COUNT_SECONDS:
            self._objects, self._counted_at = etcd_reader.count(connection), now
        used = Amount(status.used_bytes, self._objects)
        self._shares.append((now, limit.share(used)))
        for history, seconds in ((self._shares, GROWTH_SECONDS), (self._writes, HISTORY_SECONDS)):
            while history and now - history[0][0] > seconds:
                history.popleft()
        if self._is_growing():
            self._writes.append((now, etcd_reader.written(connection, WATCH_SECONDS)))
            status = etcd_reader.status(connection)
            used = Amount(status.used_bytes, self._objects)
        else:
            self._steady_at = now
        written = usage.total(part for _, amounts in self._writes for part in amounts.items())
        if self._heap_counts(written, limit) and not context.configuration.overload.data_limit_mb:
            limit = limit.lowered(used, self._memory.share(context, budget_of(context)))
        context.metrics.set("data_limit_bytes", limit.bytes)
        context.metrics.set("data_limit_used_ratio", limit.share(used))
        context.set_warning(
            subjects.ETCD_FULL, "etcd has reached its quota, and accepts only deletions" * status.is_full
        )
        with suppress(ReadError):
            self._restrict(context, used, limit, written)
        self._warn(context, used, limit, usage.responsible(written, limit))

    def _is_growing(self, seconds: float = GROWTH_SECONDS) -> bool:
        shares = [share for at, share in self._shares if self._shares[-1][0] - at <= seconds]
        return bool(shares) and shares[-1] - min(shares) >= seconds / FILL_SECONDS

    def _heap_counts(self, written: Amounts, limit: Limit) -> bool:
        """Return whether a flood explains a full heap. A storm of lists also fills it, and must not stop writers."""
        if not self._refused:
            return self._is_growing() and bool(usage.responsible(written, limit))
        # The API server's cache can keep deleted objects, which must not prolong the refusal without end.
        return not self._refused.isdisjoint(usage.responsible(written, limit) or usage.responsible(self._stored, limit))

    def _trend(self, used: Amount, limit: Limit) -> usage.Trend:
        now, share = time.monotonic(), limit.share(used)
        if share < usage.FULL or self._full_since is None:
            self._full_since = now
        if now - self._full_since < SETTLE_SECONDS:
            self._settled = used
        return usage.Trend(share + expected_growth(self._shares), self._settled)

    def _restrict(self, context: Context, used: Amount, limit: Limit, written: Amounts) -> None:
        kubectl, name = local_kubectl(context, 10), f"kube-ha-data-limit-{context.machine.name}"
        if self._refused is None:
            self._refused = refusal.groups_of(kubectl.read(f"{refusal.POLICIES}/{name}") or {"metadata": {}})
        refused = usage.to_refuse(
            self._refused, used, limit, written=written, stored=self._stored, trend=self._trend(used, limit)
        )
        if not restrictions.are_enabled(context):
            refused = frozenset()
        wanted = refusal.objects(name, refused, limit)
        restrictions.reconcile(context, kubectl, (refusal.BINDINGS, refusal.POLICIES), wanted)
        if refused != self._refused:
            context.log(self.name, f"refusing the growth of {usage.name_groups(sorted(refused)) or 'nothing'}")
            if not refused:
                self._writes.clear()
        self._refused = refused

    def _warn(self, context: Context, used: Amount, limit: Limit, writers: list[Group]) -> None:
        share = limit.share(used)
        is_full = share >= usage.FULL or bool(self._refused)
        is_flooded = bool(writers) and self._is_growing()
        context.is_flooded = is_flooded and self._is_growing(1.5 * COUNT_SECONDS)
        is_long = time.monotonic() - self._steady_at >= LONG_GROWTH_SECONDS
        is_large = share >= usage.WARNING or (is_flooded and (share >= EARLY_WARNING or is_long))
        sentences = [f"the cluster stores {used}, and {limit}"]
        if is_large and writers:
            if self._writer[0] != writers[0] or (not self._writer[1] and self._is_growing()):
                self._writer = (writers[0], find_writer(context.paths.root, writers[0]))
            user = self._writer[1]
            sentences.append(f"Most new data is {usage.name_groups(writers)}" + f", from {user}" * bool(user))
        else:
            self._writer = (None, "")
        if largest := usage.describe_largest(self._stored, limit):
            sentences.append(f"The largest types are {largest}")
        if self._refused:
            names = "all tenants' objects" if usage.EVERYTHING in self._refused else ""
            sentences.append(f"Writes are refused for {names or usage.name_groups(sorted(self._refused))}")
        elif not restrictions.are_enabled(context):
            sentences.append("Nothing stops the growth, because overload.protect is off")
        culprit = (self._writer[1], writers[0].resource) if self._writer[1] else None
        context.set_warning(subjects.DATA_FULL, ". ".join(sentences) * is_full, culprit)
        context.set_warning(subjects.DATA_SIZE, ". ".join(sentences) * (is_large and not is_full), culprit)

    def survey(self, context: Context) -> None:
        """Find the largest groups while there is a warning, and free the space of deleted objects early."""
        if not {subjects.DATA_FULL, subjects.DATA_SIZE}.intersection(tuple(context.warnings)):
            self._stored, self._peak_bytes, self._compact_to = {}, 0, 0
            return
        started, share = time.monotonic(), self._shares[-1][1]
        if started < self._next_survey and share < OUTDATED_GROWTH * self._surveyed_share:
            return
        self._surveyed_share, processor_seconds = share, time.thread_time()
        with suppress(OSError, GrpcError), etcd_reader.connect(context) as connection:
            # The revision is from the previous survey, so that watches and the change log have passed it.
            revision, self._compact_to = self._compact_to, 0
            if revision:
                etcd_reader.compact(connection, revision)
            self._stored = etcd_reader.stored(connection)
            size = sum(amount.bytes for amount in self._stored.values())
            self._peak_bytes = max(self._peak_bytes, size)
            if self._peak_bytes - size >= DELETED_SHARE * limit_of(context).bytes:
                self._peak_bytes, self._compact_to = size, etcd_reader.status(connection).revision
        self._next_survey = started + max(SURVEY_SECONDS, SURVEY_PAUSE * (time.thread_time() - processor_seconds))


def expected_growth(shares: Iterable[tuple[float, float]]) -> float:
    """Return the growth that may arrive before a refusal takes effect, from recent times and shares of the limit.

    The fastest growth of the whole period counts, so that an early refusal does not end as soon as it works.
    """
    rates = ((new - old) / max(end - start, REFUSAL_SECONDS) for (start, old), (end, new) in combinations(shares, 2))
    return REFUSAL_SECONDS * max(rates, default=0)


def budget_of(context: Context) -> Budget:
    return Budget(host.memory_mib(context.paths.root), context.machine.carries_member)


def limit_of(context: Context) -> Limit:
    return Limit.of(budget_of(context), context.machine.etcd.quota_bytes, context.configuration.overload.data_limit_mb)
