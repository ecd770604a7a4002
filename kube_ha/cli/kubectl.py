"""kubectl with a stack's administrator's kubeconfig."""

import json
import subprocess
import tempfile
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from typing import Any

from kube_ha.cli.refused import RefusedError
from kube_ha.toolchain import store, versions
from kube_ha.toolchain.cache import MissingToolError, binary
from kube_ha.toolchain.install import Installer
from kube_ha.toolchain.progress import say
from kube_ha.toolchain.substitutes import Substitutes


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


def install_kubectl(*, substitutes: bool = False, waiting: Callable[[str], None] = say) -> None:
    """Install kubectl for a user who never ran `make`. Raises `WayError`."""
    with suppress(MissingToolError):
        if binary("kubectl"):
            return
    with store.lock(waiting):
        Installer(substitutes=Substitutes(allowed=substitutes)).install(versions.tool("kubectl"))
