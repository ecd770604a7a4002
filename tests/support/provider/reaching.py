"""Whether a machine answers over the network."""

import subprocess
import sys

from kube_ha.waiting import wait_until

REACHED_SECONDS = 15

KNOCK = """
import socket, sys
try:
    socket.create_connection((sys.argv[1], 81), timeout=1)
except ConnectionRefusedError:
    print("somebody answers")
except OSError as error:
    print(error)
"""
"""Nothing listens there: a refusal comes from the machine itself, all else from the way to it, or from nobody."""


def answers(address: str, namespace: str = "") -> bool:
    """Whether the machine with this address answers, to the host or to a machine's namespace."""
    where = ["ip", "netns", "exec", namespace] if namespace else []
    command = [*where, sys.executable, "-c", KNOCK, address]
    return "answers" in subprocess.run(command, capture_output=True, text=True, check=True).stdout


def reached(address: str, namespace: str = "") -> bool:
    """Whether it answers soon: a cable that was just plugged in may lose what comes first."""
    return wait_until(lambda: answers(address, namespace), REACHED_SECONDS, 0.1)
