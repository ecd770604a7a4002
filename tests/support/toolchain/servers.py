"""Servers on loopback for the download path: a release site that can fail, a proxy, and Debian's docker-registry."""

import gzip
import hashlib
import io
import json
import select
import socket
import subprocess
import tarfile
import threading
import urllib.request
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from kube_ha.node.base.waiting import wait_until
from kube_ha.toolchain.downloads.registry import DOCKER_MANIFEST
from kube_ha.toolchain.tools import versions
from kube_ha.toolchain.tools.install import Installer

BREAKS_OFF, HANGS_UP = "breaks off", "hangs up"


class Handler(BaseHTTPRequestHandler):
    def do_HEAD(self):
        self.answer(404)

    def do_GET(self):
        site = self.server
        site.requests.append(self.path)
        if not self.path.startswith("/storage/"):
            return self.answer(302, Location=f"http://localhost:{site.server_port}/storage{self.path}")
        content = site.files.get(self.path.removeprefix("/storage"))
        failure = site.failures.pop(0) if site.failures else None
        if failure == HANGS_UP:
            return None
        if isinstance(failure, int) or content is None:
            return self.answer(failure or 404)
        self.answer(200, **{"Content-Length": str(len(content))})
        return self.wfile.write(content[:3] if failure == BREAKS_OFF else content)

    def do_CONNECT(self):
        """Act as a proxy that connects every host name to the port `target` on loopback."""
        site = self.server
        site.requests.append(self.path)
        if site.failures:
            return self.answer(site.failures.pop(0))
        with socket.create_connection(("127.0.0.1", site.target)) as upstream:
            self.answer(200)
            other = {upstream: self.connection, self.connection: upstream}
            while (ready := select.select(list(other), [], [], 10)[0]) and (data := ready[0].recv(65536)):
                other[ready[0]].sendall(data)
        return None

    def answer(self, status, **headers):
        self.send_response(status)
        for name, value in headers.items():
            self.send_header(name, value)
        self.end_headers()

    def log_message(self, *_):
        pass


class Site(ThreadingHTTPServer):
    """Site that redirects each download to a storage host, as GitHub and dl.k8s.io do. It refuses connections until
    `start`.
    """

    def __init__(self):
        super().__init__(("127.0.0.1", 0), Handler, bind_and_activate=False)
        self.server_bind()
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.files, self.requests, self.target, self.started = {}, [], 0, False
        self.failures = []
        """What happens to the next requests: an HTTP status, `BREAKS_OFF` or `HANGS_UP`."""

    def start(self):
        self.server_activate()
        threading.Thread(target=self.serve_forever, args=(0.01,), daemon=True).start()
        self.started = True
        return self

    def server_close(self):
        if self.started:
            self.shutdown()
        super().server_close()

    def handle_error(self, *_):
        pass


def layer(files):
    buffer = io.BytesIO()
    with tarfile.open(fileobj=buffer, mode="w") as tar:
        for name, content in files.items():
            entry = tarfile.TarInfo(name)
            entry.size, entry.mode = len(content), 0o755
            tar.addfile(entry, io.BytesIO(content))
    return buffer.getvalue()


def digest(content):
    return f"sha256:{hashlib.sha256(content).hexdigest()}"


def compressed(content):
    """Compress quickly and without a timestamp, so that images share their equal layers."""
    return gzip.compress(content, 1, mtime=0)


class DockerRegistry:
    def __init__(self, url, storage):
        self.url, self.storage = url, storage

    def send(self, method, url, content=b"", media_type="application/octet-stream"):
        request = urllib.request.Request(url, content, {"Content-Type": media_type}, method=method)  # noqa: S310
        with urllib.request.urlopen(request) as answer:  # noqa: S310
            return answer.headers

    def push(self, repository, tag, layers_by_architecture, process=None):
        """Push an index with Docker's media types and compressed layers; return the sha256 of the index."""
        base = f"{self.url}/v2/{repository}"

        def blob(content, media_type):
            self.send(
                "PUT", f"{self.send('POST', f'{base}/blobs/uploads/')['Location']}&digest={digest(content)}", content
            )
            return {"mediaType": media_type, "digest": digest(content), "size": len(content)}

        def manifest(media_type, name="", **fields):
            content = json.dumps({"schemaVersion": 2, "mediaType": media_type, **fields}).encode()
            self.send("PUT", f"{base}/manifests/{name or digest(content)}", content, media_type)
            return {"mediaType": media_type, "digest": digest(content), "size": len(content)}

        entries = []
        for architecture, layers in layers_by_architecture.items():
            platform = {"os": "linux", "architecture": architecture}
            config = {**platform, "rootfs": {"type": "layers", "diff_ids": [digest(data) for data in layers]}}
            config["config"] = process or {}
            described = manifest(
                f"{DOCKER_MANIFEST}.v2+json",
                config=blob(json.dumps(config).encode(), "application/vnd.docker.container.image.v1+json"),
                layers=[blob(compressed(data), "application/vnd.docker.image.rootfs.diff.tar.gzip") for data in layers],
            )
            entries.append({**described, "platform": platform})
        return manifest(f"{DOCKER_MANIFEST}.list.v2+json", tag, manifests=entries)["digest"].removeprefix("sha256:")


@contextmanager
def docker_registry(folder, upstream=None):
    """Yield an empty registry, or a pull-through cache of the registry at the URL `upstream`."""
    program = Installer().install(versions.tool("docker-registry")).binaries["docker-registry"]
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    storage = {"filesystem": {"rootdirectory": str(folder / "storage")}}
    config = folder / "config.yml"
    settings = {"version": "0.1", "storage": storage, "http": {"addr": f"127.0.0.1:{port}"}}
    config.write_text(json.dumps(settings | ({"proxy": {"remoteurl": upstream}} if upstream else {})))

    def listens():
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", port)) == 0

    with (
        (folder / "log").open("w") as log,
        subprocess.Popen([program, "serve", config], stdout=log, stderr=log) as server,
    ):
        try:
            assert wait_until(listens, 60, 0.05), (folder / "log").read_text()
            yield DockerRegistry(f"http://127.0.0.1:{port}", folder / "storage")
        finally:
            server.kill()
