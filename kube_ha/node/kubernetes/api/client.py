"""The interface of the clients that take kubectl's arguments, whichever transport carries the command.

The transports are a local kubectl (`kubectl.py` for agents, `operations/base/kubectl.py` for the workstation), SSH to a
host, and AKS's command API. Every failure is an `ApiError`.
"""

from typing import Protocol


class Client(Protocol):
    def __call__(self, *arguments: str, stdin: str | None = None) -> str:
        """Run kubectl as an administrator, and return its output. Raises `ApiError`."""
