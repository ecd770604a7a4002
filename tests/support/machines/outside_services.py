"""A program that plays the services around a cluster: registry, OIDC issuers, webhooks and an HTTP proxy.

It runs on a machine as `python3 outside_services.py FOLDER ADDRESS`, and appends each request to FOLDER/requests.
"""

import base64
import gzip
import hashlib
import json
import platform
import ssl
import sys
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

PRIVATE_PORT, TRUSTED_PORT, PROXY_PORT = 8441, 8442, 8443
"""The first two ports use certificates from different CAs."""
LOGIN = ("robot", "correct horse's $battery")
MANIFEST_TYPE = "application/vnd.oci.image.manifest.v1+json"


def digest(content):
    return f"sha256:{hashlib.sha256(content).hexdigest()}"


def image():
    """Return the manifest and the blobs of an empty image."""
    layer, architecture = bytes(1024), {"x86_64": "amd64", "aarch64": "arm64"}[platform.machine()]
    rootfs = {"type": "layers", "diff_ids": [digest(layer)]}
    blobs = [json.dumps({"os": "linux", "architecture": architecture, "rootfs": rootfs}).encode()]
    blobs.append(gzip.compress(layer, mtime=0))
    config, packed = (
        {"mediaType": f"application/vnd.oci.image.{kind}", "digest": digest(blob), "size": len(blob)}
        for kind, blob in zip(("config.v1+json", "layer.v1.tar+gzip"), blobs, strict=True)
    )
    manifest = {"schemaVersion": 2, "mediaType": MANIFEST_TYPE, "config": config, "layers": [packed]}
    return json.dumps(manifest).encode(), {digest(blob): blob for blob in blobs}


class Handler(BaseHTTPRequestHandler):
    folder = Path()

    def reply(self, status, content=b"{}", kind="application/json", **headers):
        self.send_response(status)
        for name, value in {"Content-Type": kind, "Content-Length": len(content), **headers}.items():
            self.send_header(name.replace("_", "-"), str(value))
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(content)

    def record(self, detail=""):
        with (self.folder / "requests").open("a") as file:
            file.write(f"{self.command} {self.path} {detail}\n")

    def do_CONNECT(self):
        self.record()
        self.reply(403)

    def do_GET(self):
        self.record()
        issuer, (manifest, blobs) = f"https://{self.headers['Host']}", image()
        if self.path == "/.well-known/openid-configuration":
            self.reply(200, json.dumps({"issuer": issuer, "jwks_uri": f"{issuer}/keys"}).encode())
        elif self.path == "/keys":
            self.reply(200, (self.folder / "keys.json").read_bytes())
        elif self.headers["Authorization"] != f"Basic {base64.b64encode(':'.join(LOGIN).encode()).decode()}":
            self.reply(401, WWW_Authenticate='Basic realm="registry"')
        elif "/manifests/" in self.path:
            self.reply(200, manifest, MANIFEST_TYPE, Docker_Content_Digest=digest(manifest))
        elif blob := blobs.get(self.path.partition("?")[0].rpartition("/")[2]):
            self.reply(200, blob, "application/octet-stream")
        else:
            self.reply(404)

    do_HEAD = do_GET  # noqa: N815 - the base class's name

    def do_POST(self):
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        for event in body.get("items", ()):
            self.record(f"{event['level']} {event['requestURI']}")
        allowed = body.get("spec", {}).get("user") == "guest"
        self.reply(200, json.dumps({**body, "status": {"allowed": allowed}}).encode())


if __name__ == "__main__":
    Handler.folder = Path(sys.argv[1])
    for port in (PRIVATE_PORT, TRUSTED_PORT, PROXY_PORT):
        server = ThreadingHTTPServer((sys.argv[2], port), Handler)
        if port != PROXY_PORT:
            tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            tls.load_cert_chain(Handler.folder / f"{port}.pem")
            server.socket = tls.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever).start()
    threading.Event().wait()
