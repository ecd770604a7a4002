"""Client for the supervisor, the daemon that runs the local cloud. The client starts the supervisor if necessary."""

import http.client
import json
import os
import signal
import socket
import subprocess
import sys
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import IO, Any, Final
from urllib.parse import quote, urlencode

from kube_ha.local.cloud import state
from kube_ha.local.cloud.view import MachineView
from kube_ha.local.linux.processes import process
from kube_ha.node.base.messages import describe_error
from kube_ha.node.base.waiting import attempts
from kube_ha.places import PACKAGE

SOURCE: Final = PACKAGE.resolve().parent
START_TIMEOUT: Final = 60.0
"""Seconds to wait for the local cloud's daemon to start.

After a reboot of the host, the daemon must first recreate the machines' networks.
"""
REQUEST_TIMEOUT: Final = 180.0
"""Seconds to wait for a response from the local cloud's daemon.

The timeout is long because some requests are slow. For example, deleting a machine group waits until its machines have
stopped.
"""


class CloudRefusalError(Exception):
    """The local cloud's daemon returned an error response."""

    def __init__(self, status: int, message: str) -> None:
        super().__init__(message)
        self.status = status


class UnreachableError(Exception):
    """The local cloud's daemon is not running or does not respond."""


def root() -> Path:
    return Path(os.environ.get("KUBE_HA_LOCAL_ROOT") or "/var/lib/kube-ha/local")


class _Connection(http.client.HTTPConnection):
    def __init__(self, path: Path, timeout: float) -> None:
        super().__init__("supervisor", timeout=timeout)
        self._path = path

    def connect(self) -> None:
        self.sock = socket.socket(socket.AF_UNIX)
        self.sock.settimeout(self.timeout)
        self.sock.connect(str(self._path))


class Client:
    def __init__(self, folder: Path | None = None) -> None:
        self.root = folder or root()
        self._is_current = False
        self.socket = self.root / "supervisor.sock"

    @property
    def has_state(self) -> bool:
        return state.exists(self.root / "state.json") or self.socket.exists()

    # -- resources -----------------------------------------------------------------------------------------------

    def put(self, resource_id: str, body: dict[str, Any]) -> dict[str, Any]:
        return dict(self._call("PUT", f"/v1/resources/{resource_id}", body))

    def confirm(self, resource_id: str) -> None:
        """Confirm to the local cloud that the Pulumi provider plugin knows about a newly created resource.

        Without this confirmation, the local cloud deletes the resource when the plugin exits.
        """
        self._call("POST", f"/v1/resources/{resource_id}/confirm")

    def mark_recorded(self, resource_id: str) -> None:
        """Report to the local cloud that Pulumi has recorded the resource in the stack's state."""
        self._call("POST", f"/v1/resources/{resource_id}/settle")

    def read(self, resource_id: str) -> dict[str, Any] | None:
        try:
            return dict(self._call("GET", f"/v1/resources/{resource_id}"))
        except CloudRefusalError as error:
            if error.status == http.HTTPStatus.NOT_FOUND:
                return None
            raise

    def remove(self, resource_id: str) -> None:
        """Delete a resource. A missing resource is not an error."""
        self._call("DELETE", f"/v1/resources/{resource_id}")

    def resources(self) -> list[dict[str, Any]]:
        """Return all resources, without secret values."""
        return list(self._call("GET", "/v1/resources"))

    # -- machines ------------------------------------------------------------------------------------------------

    def machines(self, *, stack: str = "", network: str = "") -> list[MachineView]:
        query = urlencode({"stack": stack, "network": network})
        return [MachineView.model_validate(view) for view in self._call("GET", f"/v1/machines?{query}")]

    def console(self, network: str, machine: str, lines: int = 20) -> dict[str, Any]:
        """Return the end of a machine's console log.

        The result has two keys: `lines` holds the last lines, and `file` holds the path of the full log.
        """
        return dict(self._call("GET", f"/v1/networks/{network}/machines/{machine}/console?lines={lines}"))

    # -- faults --------------------------------------------------------------------------------------------------

    def send_order(self, stack: str, machine: str, order: str) -> None:
        """Kill a machine or shut it down gracefully. `order` is `kill` or `power-off`."""
        self._call("POST", f"/v1/stacks/{stack}/machines/{machine}/{order}")

    def cut(self, stack: str, target: str, kind: str) -> None:
        self._call("POST", f"/v1/stacks/{stack}/cut", {"target": target, "kind": kind})

    def heal(self, stack: str) -> list[str]:
        """Undo all network faults in the stack. Return the names of the reconnected machines and zones."""
        return list(self._call("POST", f"/v1/stacks/{stack}/heal"))

    def wipe(self, stack: str, volume: str) -> None:
        """Erase a volume. The machine that uses the volume is killed first."""
        self._call("POST", f"/v1/stacks/{stack}/volumes/{volume}/wipe")

    def purge(self, stack: str) -> list[str]:
        """Delete all resources of a stack and return their URNs."""
        return list(self._call("DELETE", f"/v1/stacks/{quote(stack)}"))

    # -- the connection ------------------------------------------------------------------------------------------

    def ensure_running(self) -> None:
        """Start the local cloud's daemon unless it is already running.

        Raises:
            UnreachableError: The daemon did not start. The message includes the end of its log.
        """
        if self._is_responding():
            return
        self.root.mkdir(parents=True, exist_ok=True, mode=0o700)
        log = self.root / "supervisor.log"
        with log.open("ab") as output:
            child = subprocess.Popen(
                [sys.executable, "-m", "kube_ha.local.provider", "supervise"],
                cwd=SOURCE,
                env=os.environ | {"KUBE_HA_LOCAL_ROOT": str(self.root)},
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=output,
                start_new_session=True,
            )
        for _ in attempts(START_TIMEOUT, 0.05):
            if self._is_responding():
                return
            if child.poll():
                break
        tail = "\n".join(log.read_text(errors="replace").splitlines()[-20:])
        raise UnreachableError(f"the local cloud's supervisor process did not start. Last lines of {log}:\n{tail}")

    def _is_responding(self) -> bool:
        try:
            self._request("GET", "/v1/resources", None)
        except UnreachableError:
            return False
        return True

    def _replace_outdated(self) -> None:
        """Restart the local cloud's daemon if kube-ha's code has changed since the daemon started.

        The machines keep running, and the new daemon takes over managing them.
        """
        try:
            outdated = bool(self._request("GET", "/v1/supervisor", None)["outdated"])
        except CloudRefusalError:
            outdated = True
        if outdated:
            supervisor = process(int((self.root / "supervisor.lock").read_text()))
            supervisor.send(signal.SIGTERM)
            supervisor.wait(START_TIMEOUT)
            self.ensure_running()

    def _call(self, method: str, path: str, body: object = None) -> Any:
        try:
            if not self._is_current:
                self._replace_outdated()
                self._is_current = True
            return self._request(method, path, body)
        except UnreachableError:
            self.ensure_running()
            return self._request(method, path, body)

    def _request(self, method: str, path: str, body: object) -> Any:
        with self._open(method, path, json.dumps(body).encode() if body is not None else None, {}) as response:
            return json.loads(response.read())

    @contextmanager
    def exchange(
        self, method: str, path: str, body: bytes | IO[bytes] | None = None, headers: Mapping[str, str] | None = None
    ) -> Iterator[http.client.HTTPResponse]:
        """Send a request to the local cloud's daemon, and yield the raw response.

        Read the response inside the `with` block.

        Raises:
            CloudRefusalError: The daemon returned an error.
            UnreachableError: The daemon does not respond.
        """
        if not self._is_current:
            self.resources()
        with self._open(method, path, body, headers or {}) as response:
            yield response

    @contextmanager
    def _open(
        self, method: str, path: str, body: bytes | IO[bytes] | None, headers: Mapping[str, str]
    ) -> Iterator[http.client.HTTPResponse]:
        connection = _Connection(self.socket, REQUEST_TIMEOUT)
        try:
            connection.request(method, path, body, dict(headers))
            response = connection.getresponse()
            if response.status >= http.HTTPStatus.BAD_REQUEST:
                raise CloudRefusalError(response.status, json.loads(response.read())["error"])
            yield response
        except (OSError, http.client.HTTPException) as error:
            raise UnreachableError(
                f"cannot reach the local cloud's supervisor process at {self.socket}: {describe_error(error)}."
                f" See its log, {self.root / 'supervisor.log'}"
            ) from error
        finally:
            connection.close()
