"""kubectl as the agent uses it: against this machine's own API server, which works while the balancer does not."""

import json
import subprocess
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any, Final
from urllib.parse import quote

from kube_ha.node.agent.step import Context
from kube_ha.node.health import API_PORT

KUBECONFIG: Final = "etc/kubernetes/super-admin.conf"
TIMEOUT_SECONDS: Final = 30


Changes = tuple[list[dict[str, Any]], list[dict[str, Any]]]
"""Objects to apply, and others to delete."""


class KubectlError(Exception):
    """The API server refused or did not answer; what kubectl said."""

    def __init__(self, message: str, output: str = "") -> None:
        super().__init__(message)
        self.output = output
        """Its output before it failed."""


class KubectlTimeoutError(KubectlError):
    """The API server did not answer in time."""


LATE: Final = ("Client.Timeout", "context deadline exceeded", "request did not complete within", "i/o timeout")
"""How kubectl says that, and the API server."""


class Kubectl:
    """Calls kubectl with this kubeconfig and server."""

    def __init__(self, binary: Path, kubeconfig: Path, server: str, timeout_seconds: int = 20) -> None:
        timeout = f"--request-timeout={timeout_seconds}s"
        self._command = [str(binary), f"--kubeconfig={kubeconfig}", f"--server={server}", timeout]

    def __call__(self, *arguments: str, stdin: str | None = None) -> str:
        """Standard output. Raises `KubectlError`."""
        try:
            answer = subprocess.run(
                [*self._command, *arguments],
                input=stdin, capture_output=True, text=True, check=False, timeout=TIMEOUT_SECONDS,
            )  # fmt: skip
        except subprocess.TimeoutExpired:
            raise KubectlTimeoutError(f"kubectl {arguments[0]}: no answer within {TIMEOUT_SECONDS} s") from None
        if answer.returncode != 0:
            kind = KubectlTimeoutError if any(words in answer.stderr for words in LATE) else KubectlError
            raise kind(f"kubectl {' '.join(arguments[:3])}: {answer.stderr.strip()}", answer.stdout)
        return answer.stdout

    def get(self, *arguments: str) -> dict[str, Any] | None:
        """An object or a list; None where it does not exist."""
        text = self("get", "--output=json", "--ignore-not-found", *arguments)
        return json.loads(text) if text.strip() else None

    def items(self, *arguments: str) -> list[dict[str, Any]]:
        """Those of a list."""
        return list((self.get(*arguments) or {}).get("items") or ())

    def paged(self, path: str, limit: int) -> Iterator[dict[str, Any]]:
        """Those of a list that may be too large for one call: each page has the whole timeout."""
        token = ""
        while True:
            page = json.loads(self("get", f"--raw={path}?limit={limit}&continue={quote(token)}"))
            typed = {"apiVersion": page["apiVersion"], "kind": page["kind"].removesuffix("List")}
            yield from ({**typed, **one} for one in page["items"] or ())
            if not (token := page["metadata"].get("continue")):
                return

    def apply(self, objects: Iterable[dict[str, Any]]) -> None:
        """Server-side apply: what others set on the objects stays."""
        self(
            "apply", "--server-side", "--force-conflicts", "--field-manager=kube-ha", "--filename=-",
            stdin=listed(objects),
        )  # fmt: skip

    def delete(self, objects: Iterable[dict[str, Any]]) -> None:
        """Delete those that are there."""
        self("delete", "--ignore-not-found", "--wait=false", "--filename=-", stdin=listed(objects))


def listed(objects: Iterable[dict[str, Any]]) -> str:
    """Objects as one document."""
    return json.dumps({"apiVersion": "v1", "kind": "List", "items": list(objects)})


def local(context: Context, timeout_seconds: int = 20) -> Kubectl:
    """kubectl for this machine's own API server."""
    server = f"https://{context.machine.address}:{API_PORT}"
    return Kubectl(context.paths.binaries / "kubectl", context.paths.root / KUBECONFIG, server, timeout_seconds)


def others(context: Context, timeout_seconds: int = 1) -> Kubectl:
    """kubectl for whichever API servers the cluster's endpoint leads to; gives up soon."""
    server = f"https://{context.machine.kubernetes.endpoint}"
    return Kubectl(context.paths.binaries / "kubectl", context.paths.root / KUBECONFIG, server, timeout_seconds)
