"""The emulator of AWS, as a process of its own: `python -m kube_ha.offline.plugins.aws.emulator` prints its URL and
serves.

It is moto, put right where it does otherwise than AWS.
"""

import os
import signal
from typing import Final

from moto import settings
from moto.server import ThreadedMotoServer

from kube_ha.offline.plugins.aws.corrections import belongings, files, group_requests, groups, permissions, targets

HOST: Final = "127.0.0.1"

CORRECTED: Final = (belongings, files, group_requests, groups, permissions, targets)
"""Imported for what they do to moto."""


def start(port: int = 0) -> str:
    """Serve from a thread of this process; the URL."""
    # Only with AWS's own policies loaded is one refused that AWS does not have.
    os.environ["MOTO_IAM_LOAD_MANAGED_POLICIES"] = "true"
    settings.INITIAL_NO_AUTH_ACTION_COUNT = 0
    server = ThreadedMotoServer(ip_address=HOST, port=port, verbose=False)
    server.start()
    groups.watch()
    return f"http://{HOST}:{server.get_host_and_port()[1]}"


if __name__ == "__main__":
    print(start(), flush=True)
    signal.pause()
