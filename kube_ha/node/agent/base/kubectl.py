"""The agent's kubectl wrapper. It normally uses the local API server, which works even if the load balancer is down."""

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
"""Objects to apply, and objects to delete."""


class KubectlError(Exception):
    """A kubectl command failed. The message includes kubectl's error output."""

    def __init__(self, message: str, output: str = "") -> None:
        super().__init__(message)
        self.output = output
        """Standard output that kubectl wrote before it failed."""


class KubectlTimeoutError(KubectlError):
    """The API server did not respond in time."""


TIMEOUT_ERRORS: Final = (
    "Client.Timeout",
    "context deadline exceeded",
    "request did not complete within",
    "i/o timeout",
)


class Kubectl:
    def __init__(self, binary: Path, kubeconfig: Path, server: str, timeout_seconds: int = 20) -> None:
        timeout = f"--request-timeout={timeout_seconds}s"
        self._command = [str(binary), f"--kubeconfig={kubeconfig}", f"--server={server}", timeout]

    def __call__(self, *arguments: str, stdin: str | None = None) -> str:
        """Run kubectl and return its standard output. Raises `KubectlError`."""
        try:
            result = subprocess.run(
                [*self._command, *arguments],
                input=stdin, capture_output=True, text=True, check=False, timeout=TIMEOUT_SECONDS,
            )  # fmt: skip
        except subprocess.TimeoutExpired:
            raise KubectlTimeoutError(f"kubectl {arguments[0]} timed out after {TIMEOUT_SECONDS} s") from None
        if result.returncode != 0:
            error_type = (
                KubectlTimeoutError if any(pattern in result.stderr for pattern in TIMEOUT_ERRORS) else KubectlError
            )
            raise error_type(f"kubectl {' '.join(arguments[:3])}: {result.stderr.strip()}", result.stdout)
        return result.stdout

    def get(self, *arguments: str) -> dict[str, Any] | None:
        """Return an object or a list, or None if it does not exist."""
        text = self("get", "--output=json", "--ignore-not-found", *arguments)
        return json.loads(text) if text.strip() else None

    def items(self, *arguments: str) -> list[dict[str, Any]]:
        """Return the items of a kubectl list."""
        return list((self.get(*arguments) or {}).get("items") or ())

    def paged(self, path: str, limit: int) -> Iterator[dict[str, Any]]:
        """Yield the items of a large list page by page. The timeout applies to each page."""
        token = ""
        while True:
            page = json.loads(self("get", f"--raw={path}?limit={limit}&continue={quote(token)}"))
            type_fields = {"apiVersion": page["apiVersion"], "kind": page["kind"].removesuffix("List")}
            yield from ({**type_fields, **item} for item in page["items"] or ())
            if not (token := page["metadata"].get("continue")):
                return

    def apply(self, objects: Iterable[dict[str, Any]]) -> None:
        """Apply objects with server-side apply, which preserves fields set by other managers."""
        self(
            "apply", "--server-side", "--force-conflicts", "--field-manager=kube-ha", "--filename=-",
            stdin=as_json_list(objects),
        )  # fmt: skip

    def delete(self, objects: Iterable[dict[str, Any]]) -> None:
        """Delete the objects that exist, without waiting."""
        self("delete", "--ignore-not-found", "--wait=false", "--filename=-", stdin=as_json_list(objects))


def as_json_list(objects: Iterable[dict[str, Any]]) -> str:
    return json.dumps({"apiVersion": "v1", "kind": "List", "items": list(objects)})


def local_kubectl(context: Context, timeout_seconds: int = 20) -> Kubectl:
    server = f"https://{context.machine.address}:{API_PORT}"
    return Kubectl(context.paths.binaries / "kubectl", context.paths.root / KUBECONFIG, server, timeout_seconds)


def endpoint_kubectl(context: Context, timeout_seconds: int = 1) -> Kubectl:
    """Return a client with a short timeout that connects through the cluster's load-balanced endpoint."""
    server = f"https://{context.machine.kubernetes.endpoint}"
    return Kubectl(context.paths.binaries / "kubectl", context.paths.root / KUBECONFIG, server, timeout_seconds)
