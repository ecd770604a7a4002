"""A client that writes continuously during a fault, and the assertions on its writes."""

import itertools
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from functools import partial
from http import HTTPStatus
from itertools import pairwise
from pathlib import Path
from typing import Final

from kube_ha.drills.clients import kubeconfig
from kube_ha.drills.clients.api import Api
from kube_ha.node.base import waiting
from kube_ha.node.kubernetes.api.errors import ApiError
from tests.support.machines.stack import Stack

CONFIG_MAPS: Final = "/api/v1/namespaces/default/configmaps"
SECRETS: Final = "/api/v1/namespaces/default/secrets"
LABEL: Final = "test=rotation"
IN_A_ROW: Final = 10
"""Enough for a load balancer to send a write to every node."""
HANG_SECONDS: Final = 300.0
PAUSE_SECONDS: Final = 0.5
"""A pace that leaves a host with two cores enough time to boot machines."""


class Writer:
    """Creates an object every `pause` seconds, with the most recent kubeconfig."""

    def __init__(self, access: Path, pause: float = 0.1, objects: str = CONFIG_MAPS, *, retries: int = 0) -> None:
        self._api = api(access)
        self._objects = objects
        self._pause = pause
        self._retries = retries
        self._stop = threading.Event()
        self._thread = threading.Thread(target=self._write)
        self._started_at = time.monotonic()
        self._ended: float | None = None
        self.acknowledged: list[str] = []
        self.acknowledged_at: list[float] = []
        self.durations: list[float] = []
        """Duration of each acknowledged write in seconds, including retries."""
        self.retried: list[str] = []
        self.failed: list[str] = []
        self.failed_at: list[float] = []

    def __enter__(self) -> Writer:
        self._started_at = time.monotonic()
        self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._stop.set()
        self._thread.join()
        self._ended = time.monotonic()

    def use_kubeconfig(self, access: Path) -> None:
        """Switch to another kubeconfig."""
        self._api = api(access)

    @property
    def longest_gap(self) -> float:
        """Longest time without an acknowledged write, in seconds, including the start and the end of the run."""
        moments = (self._started_at, *self.acknowledged_at, self._ended or time.monotonic())
        return max(after - before for before, after in pairwise(moments))

    def await_service(self) -> None:
        """Wait until the cluster has acknowledged `IN_A_ROW` new writes without a failure between them."""
        since = time.monotonic()

        def serves() -> bool:
            start = max([since, *self.failed_at[-1:]])
            return sum(at > start for at in self.acknowledged_at[-IN_A_ROW:]) == IN_A_ROW

        assert waiting.wait_until(serves, HANG_SECONDS, self._pause), f"service did not resume: {self.failed[-1:]}"

    def assert_none_lost(self, stored: set[str]) -> None:
        """Assert that every acknowledged write is among the names in `stored`."""
        assert self.acknowledged, "no write was acknowledged"
        assert set(self.acknowledged) - stored == set(), "acknowledged writes are lost"

    def _write(self) -> None:
        for number in itertools.count(1):
            if self._stop.wait(self._pause):
                return
            name, start = f"rotation-{number}", time.monotonic()
            try:
                self._create(name, self._retries)
            except ApiError as error:
                self.failed.append(str(error))
                self.failed_at.append(time.monotonic())
            else:
                self.acknowledged.append(name)
                self.acknowledged_at.append(time.monotonic())
                self.durations.append(time.monotonic() - start)

    def _create(self, name: str, retries: int) -> None:
        key, value = LABEL.split("=")
        try:
            self._api.call("POST", self._objects, {"metadata": {"name": name, "labels": {key: value}}})
        except ApiError as error:
            if retries < self._retries and error.status == HTTPStatus.CONFLICT:
                return
            if not retries:
                raise
            self.retried.append(str(error))
            self._create(name, retries - 1)


@contextmanager
def writing(stack: Stack, access: Path | None = None, pause: float = 0.1, *, retries: int = 0) -> Iterator[Writer]:
    """Write during the block. Assert that the cluster serves before and after it, and that no write is lost."""
    try:
        with Writer(access or stack.kubeconfig, pause, retries=retries) as writer:
            writer.await_service()
            yield writer
            writer.await_service()
    except BaseException:
        # The next test writes objects of the same names.
        with suppress(AssertionError, ApiError):
            delete_written(stack)
        raise
    print(f"{len(writer.acknowledged)} written, {len(writer.failed)} failed, longest gap {writer.longest_gap:.2f} s")
    writer.assert_none_lost(delete_written(stack))


def delete_written(stack: Stack) -> set[str]:
    """Delete the writer's ConfigMaps, and return their names."""
    listed = stack.kubectl("get", "configmaps", f"--selector={LABEL}", "--output=name").split()
    collection = f"{CONFIG_MAPS}?labelSelector={LABEL.replace('=', '%3D')}"
    # Deleting thousands of objects is slow, and the load balancer may remove the busy node meanwhile.
    delete = partial(api(stack.kubeconfig).call, "DELETE", collection, timeout=60)
    waiting.retry_call(delete, ApiError, lambda error: error.retriable, 180, 1)
    return {name.removeprefix("configmap/") for name in listed}


def api(access: Path) -> Api:
    """Return an API client with the same one-second timeout as the drill clients."""
    return Api(kubeconfig.load(access), timeout=1)
