"""kubectl with a stack's administrator's kubeconfig."""

import json
import subprocess
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Any

from kube_ha.cli.refused import RefusedError
from kube_ha.toolchain.cache import binary


@dataclass(frozen=True)
class Kubectl:
    """kubectl for the cluster of `kubeconfig`, a file."""

    kubeconfig: str

    def run(self, *arguments: str, typed: str | None = None) -> str:
        """Its output. Raises `RefusedError`."""
        return run("kubectl", f"--kubeconfig={self.kubeconfig}", "--request-timeout=10s", *arguments, typed=typed)

    def get(self, *what: str) -> dict[str, Any]:
        """An object or a list of objects. Raises `RefusedError`."""
        answer: dict[str, Any] = json.loads(self.run("get", *what, "--output=json"))
        return answer

    def create(self, manifest: dict[str, Any]) -> None:
        """Make an object. Raises `RefusedError`."""
        self.run("create", "--filename=-", typed=json.dumps(manifest))


@contextmanager
def with_text(kubeconfig: str) -> Iterator[Kubectl]:
    """For as long as the block lasts, with this text as its kubeconfig."""
    # Only its owner reads a temporary file.
    with tempfile.NamedTemporaryFile("w", prefix="kubeconfig-") as file:
        file.write(kubeconfig)
        file.flush()
        yield Kubectl(file.name)


def run(name: str, *arguments: str, typed: str | None = None) -> str:
    """The output of one of Kubernetes' own commands; `typed` is its input. Raises `RefusedError` with its complaint."""
    command = [str(binary(name)), *arguments]
    done = subprocess.run(command, capture_output=True, text=True, check=False, input=typed)
    if done.returncode != 0:
        raise RefusedError(f"{name}: {done.stderr.strip()}")
    return done.stdout
