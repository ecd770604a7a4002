"""Find a container of kube-network-policies that runs but no longer enforces anything.

The program's controller stops after any error while it opens its packet queue, for example if a packet arrives between
two of its netlink requests. The process then stays alive with no rules, and has no health endpoint for the kubelet.
"""

from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import Final

QUEUE: Final = "100"
"""Number of the kernel's packet queue that the program uses by default."""
QUEUES: Final = "proc/net/netfilter/nfnetlink_queue"
LOGS: Final = "var/log/containers/kube-ha-network-policies-*_kube-system_kube-network-policies-*.log"
"""The kubelet's links to the logs of the add-on's containers. Each name ends with the container's ID."""
STOPPED: Final = b'"Shutting down controller"'


def stopped_containers(root: Path) -> Iterator[str]:
    """Yield the ID of each container whose controller has stopped, if a new controller could open the queue.

    A controller that is still waiting for the API has no queue either, so only the log can tell the two apart.
    """
    if not _is_queue_free(root):
        return
    for log in root.glob(LOGS):
        # The kubelet may be removing the container.
        with suppress(FileNotFoundError):
            if STOPPED in log.read_bytes():
                yield log.stem.rpartition("-")[2]


def _is_queue_free(root: Path) -> bool:
    try:
        return all(line.split()[0] != QUEUE for line in (root / QUEUES).read_text().splitlines())
    except FileNotFoundError:
        # The kernel has no queues, so a restart would not help.
        return False
