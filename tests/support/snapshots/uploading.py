"""A member that keeps changes, as its agent has it do."""

import threading
from collections.abc import Iterator
from contextlib import contextmanager

from kube_ha.node.agent.backup.changes import Changes
from kube_ha.node.agent.step import Context


@contextmanager
def uploading(context: Context) -> Iterator[threading.Thread]:
    step, over = Changes(), threading.Event()

    def forever() -> None:
        while not over.wait(0.1):
            try:
                step.round(context)
            except Exception as error:
                context.log.changed("changes", repr(error))

    thread = threading.Thread(target=forever)
    thread.start()
    try:
        yield thread
    finally:
        over.set()
        step.leave(context)
        thread.join(30)
        assert not thread.is_alive()
