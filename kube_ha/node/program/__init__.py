"""kube-ha's own program on a machine: how it is fetched, started and updated in place.

A program is one archive from the bundler, and its name is the archive's SHA-256. Only Pulumi can write the archives and
the objects that name them.
"""

from typing import Final

AGENT_INDEX: Final = "artifacts/programs/agent"
WORKER_INDEX: Final = "artifacts/programs/worker"
"""Keys of the objects that name the program for new machines. The second line names the program before it."""


def key_of(program: str) -> str:
    return f"artifacts/{program}/program.tar"
