"""Fixtures for a fake Azure subscription on a local HTTP server, and a fake `az` that is logged in to it."""

import json
import os
import threading
from base64 import urlsafe_b64encode
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

import pytest

from kube_ha.operations.clouds.azure import session
from kube_ha.operations.clouds.azure.session import Azure

SUBSCRIPTION = "00000000-0000-4000-8000-000000000002"
REGION = "westeurope"

Az = Callable[..., Callable[[], list[str]]]
"""Function that puts a fake `az` first on PATH. It returns a function that lists the calls to `az`."""

AZ = """\
#!/bin/sh
echo "$@" >> "{log}"
case "$*" in
  "account get-access-token"*) cat "{folder}/token" ;;
  "account show"*) echo {subscription} ;;
  "aks command invoke"*) {invoked} ;;
  *) echo "not known here: $*" >&2; exit 2 ;;
esac
"""


@dataclass
class Subscription:
    """Responses and recorded requests of the fake subscription."""

    answers: dict[str, Any] = field(default_factory=dict)
    """Response body for each path below the subscription. An integer is an HTTP error status."""
    changed: list[tuple[str, str]] = field(default_factory=list)
    """Method and path of each request other than GET."""

    def answer(self, method: str, path: str) -> tuple[int, Any]:
        relative_path = path.removeprefix(f"/subscriptions/{SUBSCRIPTION}")
        if method != "GET":
            self.changed.append((method, relative_path))
        response = self.answers.get(relative_path, 404 if method == "GET" else {})
        if isinstance(response, int):
            return response, {
                "error": {"code": {403: "AuthorizationFailed"}.get(response, "NotFound"), "message": "no"}
            }
        return 200, response


@pytest.fixture
def subscription(monkeypatch: pytest.MonkeyPatch) -> Iterator[Subscription]:
    fake = Subscription()

    class Handler(BaseHTTPRequestHandler):
        def handle_any(self) -> None:
            self.rfile.read(int(self.headers.get("Content-Length", 0)))
            status, body = fake.answer(self.command, urlsplit(self.path).path)
            assert self.headers["Authorization"].startswith("Bearer ")
            payload = json.dumps(body).encode()
            self.send_response(status)
            self.send_header("Content-Type", "application/json")
            self.send_header("Content-Length", str(len(payload)))
            self.end_headers()
            self.wfile.write(payload)

        do_GET = do_POST = do_PUT = do_DELETE = handle_any  # noqa: N815 - names required by http.server

        def log_message(self, *_: Any) -> None: ...

    server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    monkeypatch.setattr(session, "ENDPOINT", f"http://127.0.0.1:{server.server_port}")
    yield fake
    server.shutdown()


@pytest.fixture
def az(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Az:
    """Return a function that installs a fake `az`. `invoked` is the shell code for `az aks command invoke`."""

    def make(invoked: str = "true") -> Callable[[], list[str]]:
        claims = urlsafe_b64encode(json.dumps({"upn": "anna@example.com"}).encode()).decode().rstrip("=")
        token = {"accessToken": f"e30.{claims}.x", "expires_on": 4102444800, "expiresOn": "2100-01-01 00:00:00.000000"}
        (tmp_path / "token").write_text(json.dumps(token))
        log = tmp_path / "az.log"
        program = tmp_path / "az"
        program.write_text(AZ.format(log=log, folder=tmp_path, subscription=SUBSCRIPTION, invoked=invoked))
        program.chmod(0o755)
        monkeypatch.setenv("PATH", f"{tmp_path}:/usr/bin:/bin")
        return lambda: log.read_text().splitlines() if log.exists() else []

    return make


@pytest.fixture(autouse=True)
def nobody(monkeypatch: pytest.MonkeyPatch) -> None:
    """Hide the Azure credentials and the `az` of the user who runs the tests."""
    for name in os.environ:
        if name.startswith(("ARM_", "AZURE_", "ACTIONS_ID_TOKEN")):
            monkeypatch.delenv(name)
    monkeypatch.setenv("PATH", "/nowhere")


@pytest.fixture
def azure(subscription: Subscription, az: Az) -> Azure:
    az()
    return Azure(REGION, {})
