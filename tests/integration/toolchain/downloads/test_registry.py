"""Tests of pulling images from a registry that redirects its clients, as registry.k8s.io does."""

import hashlib
import json
import tarfile
import threading
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

import pytest

from kube_ha.node.boot import images
from kube_ha.toolchain.downloads.fetcher import Fetcher
from kube_ha.toolchain.downloads.registry import DOCKER_MANIFEST, Registry
from kube_ha.toolchain.tools.install_method import InstallMethodError

REFERENCE = "registry.example/group/thing:v1.2.3"
PATH = "/v2/group/thing"


def digest(content: bytes) -> str:
    return f"sha256:{hashlib.sha256(content).hexdigest()}"


def encoded(content: dict[str, Any]) -> bytes:
    return json.dumps(content).encode()


class Storage(BaseHTTPRequestHandler):
    """Handler of the registry and its storage. Manifests need a token, and layers are public."""

    server: Hub

    def do_GET(self) -> None:
        self.server.asked.append((self.path, dict(self.headers)))
        kind, _, name = self.path.rpartition("/")
        if self.path.startswith("/token?"):
            return self.answer(200, encoded({"token": "anybody"}) if "scope=pull" in self.path else b"{}")
        if self.server.throttled:
            self.server.throttled -= 1
            return self.answer(429, b"")
        if self.path.startswith("/v2/"):
            return self.answer(307, b"", Location=f"http://localhost:{self.server.server_port}/storage/{self.path[4:]}")
        if kind.endswith("manifests") and self.headers["Authorization"] != "Bearer anybody":
            realm = f'Bearer realm="http://localhost:{self.server.server_port}/token",service="s",scope="pull"'
            return self.answer(401, b"", **{"WWW-Authenticate": realm})
        blob = self.server.blobs.get(name)
        return self.answer(200 if blob else 404, blob or b"")

    def answer(self, status: int, content: bytes, **headers: str) -> None:
        self.send_response(status)
        for name, value in {**headers, "Content-Length": str(len(content))}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(content)

    def log_message(self, *_: object) -> None:
        pass


class Hub(ThreadingHTTPServer):
    """A registry on loopback with one image for two architectures."""

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), Storage)
        self.asked: list[tuple[str, dict[str, str]]] = []
        self.blobs: dict[str, bytes] = {}
        self.throttled = 0
        """Number of upcoming requests that get status 429."""
        entries = []
        for architecture in ("arm64", "amd64"):
            config = self.put(encoded({"architecture": architecture, "os": "linux"}), f"{DOCKER_MANIFEST}.config")
            layers = [self.put(f"{architecture} {number}".encode() * 1000, "layer") for number in (1, 2)]
            manifest = {"schemaVersion": 2, "config": config, "layers": [*layers, layers[0]]}
            entry = self.put(encoded(manifest), f"{DOCKER_MANIFEST}.v2+json")
            entries.append({**entry, "platform": {"os": "linux", "architecture": architecture}})
        self.index = self.put(encoded({"manifests": entries}), "index")["digest"]

    def put(self, content: bytes, media_type: str) -> dict[str, Any]:
        self.blobs[digest(content)] = content
        return {"mediaType": media_type, "digest": digest(content), "size": len(content)}

    def pull(self, archive: Path, architecture: str = "amd64") -> None:
        address = f"http://127.0.0.1:{self.server_port}"
        Registry(address, Fetcher()).pull(REFERENCE, self.index, architecture, archive)


@pytest.fixture
def hub() -> Iterator[Hub]:
    with Hub() as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield server
        server.shutdown()


def test_archive_has_the_image_for_the_requested_architecture(hub: Hub, tmp_path: Path) -> None:
    hub.pull(tmp_path / "thing.tar", "arm64")
    assert images.names(tmp_path / "thing.tar") == {REFERENCE}
    with tarfile.open(tmp_path / "thing.tar") as tar:
        content = {name: opened.read() for name in tar.getnames() if (opened := tar.extractfile(name))}
    (entry,) = json.loads(content["index.json"])["manifests"]
    assert entry["mediaType"] == f"{DOCKER_MANIFEST}.v2+json"
    blobs = {name: blob for name, blob in content.items() if name.startswith("blobs/")}
    assert len(blobs) == 4, "a manifest, its configuration and two layers, one of which it names twice"
    assert all(digest(blob) == name.removeprefix("blobs/").replace("/", ":") for name, blob in blobs.items())
    manifest = json.loads(blobs[f"blobs/{entry['digest'].replace(':', '/')}"])
    assert json.loads(blobs[f"blobs/{manifest['config']['digest'].replace(':', '/')}"])["architecture"] == "arm64"


def test_the_same_image_gives_the_same_bytes(hub: Hub, tmp_path: Path) -> None:
    hub.pull(tmp_path / "one.tar")
    hub.pull(tmp_path / "two.tar")
    assert (tmp_path / "one.tar").read_bytes() == (tmp_path / "two.tar").read_bytes()


def test_pull_by_tag_equals_pull_by_digest(hub: Hub, tmp_path: Path) -> None:
    hub.pull(tmp_path / "by-digest.tar")
    hub.blobs["v1.2.3"], hub.index = hub.blobs[hub.index], "v1.2.3"
    hub.pull(tmp_path / "by-tag.tar")
    assert (tmp_path / "by-tag.tar").read_bytes() == (tmp_path / "by-digest.tar").read_bytes()


def test_rate_limited_request_is_retried_a_limited_number_of_times(hub: Hub, tmp_path: Path) -> None:
    hub.throttled = 3
    hub.pull(tmp_path / "thing.tar")
    hub.throttled = 4
    with pytest.raises(InstallMethodError, match="returned 429"):
        hub.pull(tmp_path / "thing.tar")


def test_token_is_sent_only_to_the_host_that_requested_it(hub: Hub, tmp_path: Path) -> None:
    hub.pull(tmp_path / "thing.tar")
    with_token = {path for path, headers in hub.asked if "Authorization" in headers}
    assert with_token
    assert all("/manifests/" in path and path.startswith("/storage") for path in with_token)


@pytest.mark.parametrize("size", range(1, 5))
def test_modified_blob_is_refused(hub: Hub, tmp_path: Path, size: int) -> None:
    hub.pull(tmp_path / "right.tar")
    with tarfile.open(tmp_path / "right.tar") as tar:
        names = [f"sha256:{name.rpartition('/')[2]}" for name in tar.getnames() if name.startswith("blobs/")]
    hub.blobs[names[size - 1]] += b" "
    with pytest.raises(InstallMethodError, match=r"rejected: its sha256 is [0-9a-f]{64}"):
        hub.pull(tmp_path / "wrong.tar")


def test_error_names_the_missing_architecture(hub: Hub, tmp_path: Path) -> None:
    with pytest.raises(InstallMethodError, match=r"group/thing has no image for linux/s390x"):
        hub.pull(tmp_path / "thing.tar", "s390x")
