"""Name the objects that the API server cannot decrypt or decode. One of them breaks every list of its resource."""

import re
import time
from typing import Final

from kube_ha.node.base.step import Context
from kube_ha.node.healing.exits import newest_pod_log
from kube_ha.node.kubernetes.api.kubectl import ReadError, local_kubectl
from kube_ha.node.kubernetes.static_pods import API_SERVER

SUBJECT: Final = "unreadable-object"
CHECK_SECONDS: Final = 5.0
HOLD_SECONDS: Final = 75.0
"""The API server's cache tries again, and logs the error, at least once a minute."""
FAILURE: Final = re.compile(r'(?:unable to transform key \\*"|corrupt object, Code: \d+, Key: )(/[^\s",\\]+)')
UNNAMED: Final = re.compile("failed to prepare current and previous objects|not transformable")
"""A watch that cannot decrypt an object does not log its key. Only Secrets are encrypted."""
LIST_SECONDS: Final = 30


def keys(log: str) -> set[str]:
    return {"/registry" + key.removeprefix("/registry") for key in FAILURE.findall(log)}


def unreadable_secrets(context: Context) -> set[str]:
    try:
        local_kubectl(context, LIST_SECONDS).read_text("/api/v1/secrets", labelSelector="kube-ha/matches-nothing")
    except ReadError as error:
        return keys(error.response)
    return set()


class UnreadableObjects:
    def __init__(self) -> None:
        self._listed_at: float = -LIST_SECONDS
        self._last_line = ""
        self._seen: dict[str, float] = {}

    def check(self, context: Context) -> None:
        now = time.monotonic()
        log = newest_pod_log(context.paths.root, API_SERVER)
        new = log.rpartition(self._last_line)[2] if self._last_line else log
        # Each entry starts with its severity and its time, which make it unique.
        self._last_line = "".join(re.split(r"(?m)^(?=[IWEF]\d{4} )", log)[-1:])
        self._seen = {key: at for key, at in self._seen.items() if now - at < HOLD_SECONDS}
        self._seen |= dict.fromkeys(keys(new), now)
        if UNNAMED.search(new) and now - self._listed_at >= LIST_SECONDS:
            self._listed_at = now
            self._seen |= dict.fromkeys(unreadable_secrets(context), now)
        names = ", ".join(sorted(self._seen)[:5])
        context.set_warning(
            SUBJECT, names and f"the API server cannot read {names} in etcd, so lists of this type fail"
        )
