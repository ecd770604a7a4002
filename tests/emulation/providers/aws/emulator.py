"""The AWS emulator: moto, patched where it differs from AWS.

`python -m tests.emulation.providers.aws.emulator` runs the emulator as a separate process and prints its URL.
"""

import os
import signal
from typing import Final

from moto import settings
from moto.server import ThreadedMotoServer

from kube_ha import startup
from tests.emulation.providers.aws.corrections import (
    attachments,
    files,
    group_requests,
    groups,
    images,
    limits,
    permissions,
    restrictions,
    targets,
)

HOST: Final = "127.0.0.1"

PATCH_MODULES: Final = (attachments, files, group_requests, groups, images, limits, permissions, restrictions, targets)
"""Modules that patch moto when they are imported."""


def start(port: int = 0) -> str:
    """Start the emulator in a background thread and return its URL."""
    # moto rejects an unknown managed policy only if the AWS managed policies are loaded.
    os.environ["MOTO_IAM_LOAD_MANAGED_POLICIES"] = "true"
    settings.INITIAL_NO_AUTH_ACTION_COUNT = 0
    server = ThreadedMotoServer(ip_address=HOST, port=port, verbose=False)
    server.start()
    groups.start_reconciler()
    return f"http://{HOST}:{server.get_host_and_port()[1]}"


if __name__ == "__main__":
    startup.tune_interpreter()
    print(start(), flush=True)
    signal.pause()
