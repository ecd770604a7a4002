"""Name the objects that the API server cannot decrypt or decode. One of them breaks every list of its resource."""

import re
import time
from typing import Final

from kube_ha.node.base.step import Context
from kube_ha.node.healing.exits import newest_pod_log
from kube_ha.node.kubernetes.static_pods import API_SERVER

SUBJECT: Final = "unreadable-object"
CHECK_SECONDS: Final = 10.0
HOLD_SECONDS: Final = 75.0
"""The API server's cache tries again, and logs the error, at least once a minute."""
FAILURE: Final = re.compile(r'(?:unable to transform key \\*"|corrupt object, Code: \d+, Key: )(/[^\s",\\]+)')


def keys(log: str) -> set[str]:
    return {"/registry" + key.removeprefix("/registry") for key in FAILURE.findall(log)}


class UnreadableObjects:
    def __init__(self) -> None:
        self._checked_at = 0.0
        self._last_line = ""
        self._seen: dict[str, float] = {}

    def check(self, context: Context) -> None:
        if (now := time.monotonic()) - self._checked_at < CHECK_SECONDS:
            return
        log = newest_pod_log(context.paths.root, API_SERVER)
        new = log.rpartition(self._last_line)[2] if self._last_line else log
        # Each entry starts with its severity and its time, which make it unique.
        self._checked_at, self._last_line = now, "".join(re.split(r"(?m)^(?=[IWEF]\d{4} )", log)[-1:])
        self._seen = {key: at for key, at in self._seen.items() if now - at < HOLD_SECONDS}
        self._seen |= dict.fromkeys(keys(new), now)
        names = ", ".join(sorted(self._seen)[:5])
        context.set_warning(
            SUBJECT, names and f"the API server cannot read {names} in etcd, so lists of this type fail"
        )
