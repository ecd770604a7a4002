"""Send requests to a host's `Control` (`node/hosts/control.py`), and use the embedded store through any host."""

import builtins
import json
import subprocess
import tempfile
import threading
from base64 import b64decode, b64encode
from collections.abc import Iterable, Mapping, Sequence
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import Any, Final, Self

from kube_ha.hosts import ssh as openssh
from kube_ha.hosts.ssh import HostError, Ssh, Target, UnreachableError
from kube_ha.node.base.cloud import AccessDeniedError, CloudError, ConflictError, NotFoundError, StoredObject
from kube_ha.node.base.messages import describe_phase
from kube_ha.node.healing.agent_status import Status, parse_status
from kube_ha.node.hosts import layout
from kube_ha.node.hosts.control import CHUNK_BYTES, GREETING

ERRORS: Final = {kind.__name__: kind for kind in (CloudError, AccessDeniedError, ConflictError, NotFoundError)}
START_SECONDS: Final = 120


def agent_of(status: Mapping[str, Any]) -> Status | None:
    """Return the agent's part of a host's status, or None if the agent is not running."""
    return parse_status(status["agent"]) if status["agent"] else None


def agent_problem(agent: Status | None) -> str:
    """Return why an agent is not ready, or an empty string."""
    if agent is None:
        return "the agent is not running"
    return "" if agent.ready else describe_phase(agent.phase, agent.message)


class Session:
    """A connection to one host. It opens at the first request, and opens again after it has broken."""

    def __init__(self, target: Target, uid: str) -> None:
        self.target, self.name, self._uid = target, target.name, uid
        self.lock = threading.RLock()
        self._resources = ExitStack()
        self._process: subprocess.Popen[bytes] | None = None

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        self._process = None
        self._resources.close()

    def close_if_broken(self) -> None:
        """Test a connection that has been idle, so that the next request opens another connection if necessary."""
        with self.lock, suppress(HostError):
            if self._process:
                self.call("status")

    def call(self, method: str, **arguments: Any) -> Any:
        """Return the result of a request. Raise `CloudError` if the store fails, and otherwise `HostError`."""
        with self.lock:
            process = self._process or self._open()
            line = b""
            with suppress(OSError):
                assert process.stdin and process.stdout  # noqa: S101 - for the type checker
                process.stdin.write(json.dumps({"method": method, "arguments": arguments}).encode() + b"\n")
                process.stdin.flush()
                line = process.stdout.readline()
            if not line.endswith(b"\n"):
                raise UnreachableError(f"{self.name}: the SSH connection broke ({self._close_with_error()})")
        response = json.loads(line)
        if "error" in response:
            raise ERRORS.get(response["kind"], HostError)(f"{self.name}: {response['error']}")
        return response["result"]

    def _open(self) -> subprocess.Popen[bytes]:
        connection = self._resources.enter_context(Ssh(self.target))
        self._errors = self._resources.enter_context(tempfile.TemporaryFile())  # noqa: SIM115 - `close` closes it
        # The address may by now belong to a host of another cluster.
        start = f'grep -qs "^$1 " {layout.OWNER} && [ -e {layout.LATEST} ] || exit 3; exec {layout.LATEST}/run control'
        process = openssh.start(connection.as_root(["sh", "-c", start, "sh", f"{self._uid} {self.name}"]), self._errors)
        self._resources.callback(openssh.stop, process)
        if not openssh.await_line(process, GREETING, START_SECONDS):
            status, output = process.wait(), self._close_with_error()
            if status == 3:
                raise HostError(f"{self.name}: kube-ha is not installed on this host. Run `pulumi up`")
            raise HostError(f"{self.name}: kube-ha's programs do not start on this host: {output}")
        # Pulumi can kill a provider that still has open sessions.
        connection.delete_files()
        self._process = process
        return process

    def _close_with_error(self) -> str:
        self._errors.seek(0)
        lines = self._errors.read().decode(errors="replace").strip().splitlines()
        self.close()
        return " ".join(lines[-3:]) or "no error message"

    def send_file(self, path: Path) -> None:
        """Fill the host's temporary file. Hold `lock` until the request that uses the file has returned."""
        with path.open("rb") as file:
            for offset in range(0, max(path.stat().st_size, 1), CHUNK_BYTES):
                self.call("write_chunk", offset=offset, content=encode(file.read(CHUNK_BYTES)))

    def fetch_file(self, path: Path) -> None:
        with path.open("wb") as file:
            while chunk := b64decode(self.call("read_chunk", offset=file.tell())):
                file.write(chunk)


class RemoteStore:
    """The embedded store, through the first host that reaches it. Every method raises `CloudError`.

    List control plane hosts first, because only they can decrypt the recovery keys.
    """

    def __init__(self, sessions: Iterable[Session]) -> None:
        self._sessions: Sequence[Session] = list(sessions)
        self._working: Session | None = None

    def session(self) -> Session:
        errors = []
        for session in [] if self._working else self._sessions:
            try:
                session.call("store_members")
            except (HostError, CloudError) as error:
                errors.append(str(error))
            else:
                self._working = session
                break
        if self._working is None:
            raise CloudError("cannot reach the store through any host:\n  " + "\n  ".join(errors))
        return self._working

    def call(self, method: str, **arguments: Any) -> Any:
        """Send a request. A read that fails is sent once more, through whichever host works by then."""
        for attempts_left in (1, 0) if method in ("get", "list_objects", "store_members") else (0,):
            session = self.session()
            try:
                return session.call(method, **arguments)
            except AccessDeniedError, ConflictError, NotFoundError:
                raise
            except (HostError, CloudError) as error:
                self._working = None
                if not attempts_left:
                    raise CloudError(str(error)) from None
        raise AssertionError("the last attempt returns or raises")

    def get(self, key: str) -> tuple[bytes, str]:
        content, etag = self.call("get", key=key)
        return b64decode(content), etag

    def put(
        self, key: str, content: bytes, *, if_absent: bool = False, if_match: str | None = None,
        retain_until: float | None = None,
    ) -> str:  # fmt: skip
        conditions = {"if_absent": if_absent, "if_match": if_match, "retain_until": retain_until}
        return str(self.call("put", key=key, content=encode(content), **conditions))

    def delete(self, key: str) -> None:
        self.call("delete", key=key)

    def list(self, prefix: str) -> builtins.list[StoredObject]:
        return [StoredObject(**entry) for entry in self.call("list_objects", prefix=prefix)]

    def download(self, key: str, path: str) -> None:
        session = self.session()
        try:
            with session.lock:
                session.call("download", key=key)
                session.fetch_file(Path(path))
        except HostError as error:
            raise CloudError(str(error)) from None

    def upload(self, key: str, path: str) -> None:
        session = self.session()
        try:
            with session.lock:
                session.send_file(Path(path))
                session.call("upload", key=key)
        except HostError as error:
            raise CloudError(str(error)) from None

    def unwrap(self, wrapped: bytes) -> bytes:
        return b64decode(self.call("unwrap", content=encode(wrapped)))


def encode(content: bytes) -> str:
    return b64encode(content).decode()
