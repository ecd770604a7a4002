"""Make `pulumi up` wait until machines run what it declared.

The wait is no resource. It therefore runs in every update, and an interruption leaves nothing pending in the state.
"""

import asyncio
import time
from collections.abc import Awaitable, Callable
from typing import Final

import pulumi

from kube_ha.control_plane import downloads, machine_progress
from kube_ha.control_plane.machine_progress import Deadline, Progress
from kube_ha.local.linux.processors import scale_timeout
from kube_ha.node.base.cloud import CloudError
from kube_ha.places import adapt_commands

ADVICE: Final = (
    "Find the cause with `kube-ha status` and `kube-ha logs MACHINE`. Then repair it or revert the change, and run"
    " `pulumi up` again."
)


class Waiter:
    def __init__(self, name: str, resource: pulumi.Resource) -> None:
        self._name, self._resource = name, resource
        self._settings: asyncio.Future[str | None] | None = None
        self.is_waiting = False

    def expect_settings(self, applied: pulumi.Output[str]) -> None:
        """Tolerate reported failures until the machines have applied new settings, which may be the repair."""
        self._settings = asyncio.ensure_future(applied.future())
        # Pulumi reports a rejection through the Output itself.
        self._settings.add_done_callback(lambda future: future.cancelled() or future.exception())

    async def until_finished(
        self, observe: Callable[[], Awaitable[Progress]], advice: str = ADVICE, *, poll_seconds: float = 1.0
    ) -> bool:
        """Return True once nothing is pending. Raise RunError if the machines fail or make no progress."""
        if not downloads.is_real_update():
            return True
        try:
            deadline, shown = Deadline(time.monotonic(), scale_timeout(machine_progress.STALL_SECONDS)), ""
        except ValueError as error:
            raise self.error(str(error)) from None
        while (progress := await read_progress(observe)).pending:
            self.is_waiting = True
            is_reconfiguring = self._settings is not None and not self._settings.done()
            if failure := deadline.failure(progress, time.monotonic(), may_be_repaired=is_reconfiguring):
                raise self.error(f"{failure}\n{advice}")
            if (line := "; ".join(progress.lines())) != shown:
                pulumi.log.info(shown := line, self._resource, ephemeral=True)
            await asyncio.sleep(poll_seconds)
        self.is_waiting = False
        if shown:
            pulumi.log.info("these machines are ready", self._resource, ephemeral=True)
        return True

    def error(self, message: str) -> pulumi.RunError:
        return pulumi.RunError(adapt_commands(f"stack {self._name}:\n{message}"))


async def read_progress(observe: Callable[[], Awaitable[Progress]]) -> Progress:
    try:
        return await observe()
    except CloudError as error:
        return Progress({"cannot read the agents' reports": str(error)})


def after(value: pulumi.Output[str], *events: pulumi.Input[object]) -> pulumi.Output[str]:
    """Return an Output that gets `value` only after the events have resolved."""
    # Unlike a nested `apply`, `all` keeps the dependencies and the secrecy of a value that is still unknown.
    return pulumi.Output.all(value, *events).apply(lambda values: str(values[0]))
