"""Runs the Pulumi CLI on one stack of this repository."""

import json
import signal
import subprocess
from functools import cached_property
from pathlib import Path
from typing import Any, Final

from kube_ha.cli import login
from kube_ha.toolchain.cache import binary

READING: Final = ("config get", "preview", "stack export", "stack output")
"""Commands that leave a stack's state as it is."""


class EngineError(Exception):
    """The CLI failed; it has told the user why itself, unless the message says so."""


class Engine:
    """The CLI, in the environment that `make env` prints; for a cloud stack, with its user's login."""

    def __init__(self, stack: str, repository: Path) -> None:
        stacks = sorted(path.name.split(".")[1] for path in (repository / "stacks").glob("Pulumi.*.yaml"))
        if stack not in stacks:
            raise EngineError(f"stack {stack}: no file stacks/Pulumi.{stack}.yaml; there are {', '.join(stacks)}")
        self.stack = stack
        self.repository = repository
        self.env = login.environ_of(stack, repository)
        self._deployment: dict[str, Any] | None = None
        """The state as it was exported last; None where a command may have changed it since."""

    @cached_property
    def cluster(self) -> str:
        """The control plane's name. A stack file's control plane is named like its stack."""
        return self.stack

    @cached_property
    def pulumi(self) -> str:
        """The CLI; looked for when it is asked something, which not every command does."""
        return str(binary("pulumi"))

    def run(self, *arguments: str) -> None:
        """Run a command that shows its own progress. An interrupt is the CLI's to handle: it ends in its own time.

        Raises:
            EngineError: it failed.
            KeyboardInterrupt: it was interrupted.
        """
        self._deployment = None
        interrupts: list[int] = []
        with subprocess.Popen([self.pulumi, *arguments], cwd=self.repository, env=self.env) as process:
            before = signal.signal(signal.SIGINT, lambda number, _: interrupts.append(number))
            try:
                status = process.wait()
            finally:
                signal.signal(signal.SIGINT, before)
        if status != 0 and interrupts:
            raise KeyboardInterrupt
        if status != 0:
            raise EngineError(
                f"pulumi {arguments[0]} --stack {self.stack} failed with exit code {status}; see its output above"
            )

    def select(self) -> None:
        """Make the stack the current one, and make it where it is not."""
        self.read("stack", "select", "--create", self.stack)

    def read(self, *arguments: str, typed: str | None = None) -> str:
        """A quiet command's output; `typed` is its input, for what must not be among its arguments.

        Raises:
            EngineError: it failed; with what it said.
        """
        done = self.told(*arguments, typed=typed)
        if done.returncode != 0:
            raise EngineError(f"pulumi {' '.join(arguments)}: {(done.stderr or done.stdout).strip()}")
        return done.stdout

    def told(self, *arguments: str, typed: str | None = None) -> subprocess.CompletedProcess[str]:
        """A command's output for an input, and whether it failed."""
        if not " ".join(arguments).startswith(READING):
            self._deployment = None
        command = [self.pulumi, *arguments, "--non-interactive"]
        return subprocess.run(
            command, cwd=self.repository, env=self.env, capture_output=True, text=True, check=False, input=typed
        )

    def outputs(self) -> dict[str, Any]:
        """The stack's outputs, secrets in the clear."""
        found: dict[str, Any] = json.loads(
            self.read("stack", "output", "--json", "--show-secrets", "--stack", self.stack)
        )
        return found

    def resources(self) -> list[dict[str, Any]]:
        """The stack's resources, as its state has them; secrets stay encrypted. None of a stack that was never up."""
        return self._deployed("resources")

    def pending(self) -> list[dict[str, Any]]:
        """The operations that an interrupted run left pending, with their `type` and their `resource`."""
        return self._deployed("pending_operations")

    def _deployed(self, what: str) -> list[dict[str, Any]]:
        if self._deployment is None:
            try:
                exported = json.loads(self.read("stack", "export", "--stack", self.stack))
            except EngineError as error:
                if f"no stack named '{self.stack}'" in str(error):
                    return []
                raise
            self._deployment = exported.get("deployment") or {}
        found: list[dict[str, Any]] = self._deployment.get(what) or []
        return found
