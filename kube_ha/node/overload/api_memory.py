"""Measure the API server's heap. Custom resources with many small fields need far more memory than their size."""

import math
import re
import time
from contextlib import suppress
from pathlib import Path
from typing import Final

from kube_ha.node.base.files import read_tail
from kube_ha.node.base.step import Context
from kube_ha.node.kubernetes import static_pods
from kube_ha.node.kubernetes.api.kubectl import ReadError, local_kubectl
from kube_ha.node.overload.budget import MIB, Budget

FULL_SHARE: Final = 0.75
"""Share of its memory that the API server's live heap may take. The garbage collector needs the rest."""
EXCEEDED: Final = 1.05
CHECK_SECONDS: Final = 4.0


class ApiMemory:
    def __init__(self) -> None:
        self._share, self._checked_at = 0.0, -math.inf

    def share(self, context: Context, budget: Budget) -> float:
        """Return how full the heap is, where 1 is full. Return 0 while the whole process is smaller than that."""
        full_bytes = FULL_SHARE * budget.api_server_mib * MIB
        if time.monotonic() - self._checked_at < CHECK_SECONDS:
            return self._share
        status = "".join(
            read_tail(Path(f"/proc/{pid}/status")) for pid in static_pods.processes(static_pods.API_SERVER)
        )
        resident_bytes = sum(int(kib) << 10 for kib in re.findall(r"RssAnon:\s+(\d+)", status))
        if resident_bytes < full_bytes:
            return 0
        # A server that exceeds its GOMEMLIMIT collects garbage all the time, and is too slow to ask.
        if (excess := resident_bytes / (budget.api_server_mib * MIB)) > EXCEEDED:
            return excess
        # The page of metrics is too large to read in every round.
        with suppress(ReadError):
            found = re.search(r"(?m)^go_gc_heap_live_bytes (\S+)", local_kubectl(context, 3).read_text("/metrics"))
            self._share = float(found[1]) / full_bytes if found else 0
        self._checked_at = time.monotonic()
        return self._share
