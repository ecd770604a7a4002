"""Fake Kubernetes API server on loopback, with TLS, client certificates and simulated outages."""

import asyncio
import contextlib
import json
import ssl
import threading
import urllib.parse
from collections.abc import Coroutine, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import yaml

from kube_ha.drills.clients import crds
from kube_ha.node.base import cluster_ca
from kube_ha.node.keys.certificates import Request, issue, parse_ca
from tests.support.agent.cas import ca_secret


class FakeApi:
    """API server that runs in its own thread. `mode` controls how it handles requests and connections."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.mode = "serve"
        """One of serve, hang (never responds), refuse (does not listen), unavailable (503) or close (after a request).
        """
        self.objects: dict[str, Any] = {"/api/v1/nodes": {"items": []}}
        self.requests: list[tuple[str, str]] = []
        self.answers: dict[str, list[int]] = {}
        """Status codes for the next requests to each path, in order."""
        self.node_port = 0
        """Port assigned to each NodePort Service."""
        self.drop_acknowledged = False
        """Whether to acknowledge a create without storing the object, to simulate data loss."""
        self._writers: set[asyncio.StreamWriter] = set()
        self._loop = asyncio.new_event_loop()
        self._server: asyncio.Server | None = None
        self.port = 0
        self.kubeconfig = folder / "kubeconfig"
        self._tls = self._credentials()

    @contextmanager
    def running(self) -> Iterator[FakeApi]:
        thread = threading.Thread(target=self._loop.run_forever, daemon=True)
        thread.start()
        self._do(self._listen())
        self._write_kubeconfig()
        try:
            yield self
        finally:
            self._do(self._stop())
            self._loop.call_soon_threadsafe(self._loop.stop)
            thread.join()
            self._loop.close()

    def outage(self, mode: str) -> None:
        """Change the mode. `refuse` also closes open connections."""
        self.mode = mode
        self._do(self._stop() if mode == "refuse" else self._listen())

    def _do(self, work: Coroutine[Any, Any, None]) -> None:
        asyncio.run_coroutine_threadsafe(work, self._loop).result(5)

    async def _listen(self) -> None:
        if self._server is None:
            self._server = await asyncio.start_server(self._serve, "127.0.0.1", self.port, ssl=self._tls)
            self.port = self._server.sockets[0].getsockname()[1]

    async def _stop(self) -> None:
        if self._server:
            self._server.close()
            self._server = None
        for writer in list(self._writers):
            writer.transport.abort()

    async def _serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self._writers.add(writer)
        with contextlib.suppress(OSError, EOFError):
            while True:
                head = (await reader.readuntil(b"\r\n\r\n")).decode()
                method, path, _ = head.split("\r\n")[0].split(" ")
                fields = {k.lower(): v.strip() for k, _, v in (line.partition(":") for line in head.split("\r\n")[1:])}
                body = await reader.readexactly(int(fields.get("content-length", 0)))
                if self.mode == "hang":
                    await reader.read()
                # A connection that was in its TLS handshake when the server stopped is still open.
                if self.mode in ("close", "refuse"):
                    break
                status, answer = self._answer(method, path, json.loads(body) if body else {})
                if self.mode == "unavailable":
                    status, answer = 503, {}
                content = json.dumps(answer).encode()
                writer.write(f"HTTP/1.1 {status} X\r\nContent-Length: {len(content)}\r\n\r\n".encode() + content)
                await writer.drain()
        self._writers.discard(writer)
        writer.transport.abort()

    def _answer(self, method: str, path: str, body: dict[str, Any]) -> tuple[int, dict[str, Any]]:
        path, _, query = path.partition("?")
        self.requests.append((method, path))
        if path in self.answers:
            return self.answers[path].pop(0), {}
        if method == "POST":
            name = body["metadata"]["name"]
            if f"{path}/{name}" in self.objects:
                return 409, {}
            if body.get("spec", {}).get("type") == "NodePort":
                body["spec"]["ports"][0]["nodePort"] = self.node_port
            if not (self.drop_acknowledged and name.startswith("entry-")):
                self.objects[f"{path}/{name}"] = body
            return 201, body
        if method == "PATCH" and path in self.objects:
            _merge(self.objects[path], body)
        selector = dict(urllib.parse.parse_qsl(query)).get("labelSelector", "")
        if method == "DELETE":
            for key in [key for key in self.objects if key.startswith(path) and _labelled(self.objects[key], selector)]:
                del self.objects[key]
            return 200, {}
        if path == crds.COLLECTION:
            return 200, {
                "items": [
                    item for key, item in self.objects.items() if key.startswith(path) and _labelled(item, selector)
                ]
            }
        return (200, self.objects[path]) if path in self.objects else (404, {})

    def _credentials(self) -> ssl.SSLContext:
        ca = parse_ca(ca_secret("ca"), "ca")
        (self.folder / "ca.crt").write_bytes(ca.certificate)
        for name in ("server", "client"):
            pair = issue(ca, Request(name, addresses=("127.0.0.1",), server=True, client=True))
            (self.folder / f"{name}.crt").write_bytes(pair.certificate)
            (self.folder / f"{name}.key").write_bytes(pair.key)
        context = cluster_ca.tls_context(self.folder / "ca.crt", ssl.Purpose.CLIENT_AUTH)
        context.verify_mode = ssl.CERT_REQUIRED
        context.load_cert_chain(self.folder / "server.crt", self.folder / "server.key")
        return context

    def _write_kubeconfig(self) -> None:
        cluster = {"server": f"https://127.0.0.1:{self.port}", "certificate-authority": "ca.crt"}
        user = {"client-certificate": "client.crt", "client-key": "client.key"}
        document = {
            "current-context": "c",
            "contexts": [{"name": "c", "context": {"cluster": "k", "user": "u"}}],
            "clusters": [{"name": "k", "cluster": cluster}],
            "users": [{"name": "u", "user": user}],
        }
        self.kubeconfig.write_text(yaml.safe_dump(document))


def _labelled(found: dict[str, Any], selector: str) -> bool:
    name, _, value = selector.partition("=")
    labels = found["metadata"].get("labels", {})
    return not selector or (labels.get(name) == value if value else name in labels)


def _merge(target: dict[str, Any], patch: dict[str, Any]) -> None:
    """Apply a JSON merge patch (RFC 7396) in place."""
    for key, value in patch.items():
        if value is None:
            target.pop(key, None)
        elif isinstance(value, dict):
            _merge(target.setdefault(key, {}), value)
        else:
            target[key] = value
