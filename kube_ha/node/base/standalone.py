"""Builds the command line for a systemd unit that runs one agent module as a separate process.

Such a module may import only the agent's source code and the Python standard library.
"""

import sys
from pathlib import Path

from kube_ha.node.program import installed


def command(module: str, *arguments: object) -> str:
    """Return a command line for a unit that runs `kube_ha.node.<module>` with `arguments`.

    On a machine, the line is the same for every program, so an update changes no unit.
    """
    source = Path("/", installed.RUNNING) if installed.own_name() else Path(__file__).parents[3]
    program = f"/usr/bin/env PYTHONPATH={source} {sys.executable} -u -m kube_ha.node.{module}"
    return " ".join([program, *(str(argument) for argument in arguments)])
