"""Pulls an image from a registry into an archive that containerd imports, checked by digest down to the last layer.

The digest is that of the image's index, which names the manifest of each architecture, which names the configuration
and the layers: whoever knows it knows all of them. Pulled by a tag, the index is whatever the registry serves.
"""

import json
import re
import tarfile
import tempfile
import urllib.parse
from collections.abc import Mapping
from pathlib import Path
from typing import Any, Final

from kube_ha.toolchain.fetcher import ChecksumError, Fetcher, RefusedError
from kube_ha.toolchain.image import oci
from kube_ha.toolchain.way_error import WayError

DOCKER: Final = "application/vnd.docker.distribution.manifest"
MANIFESTS: Final = ", ".join(
    ("application/vnd.oci.image.index.v1+json", f"{DOCKER}.list.v2+json", oci.MANIFEST, f"{DOCKER}.v2+json")
)
UNAUTHORIZED: Final = 401

Described = Mapping[str, Any]
"""A blob as manifests name it: media type, digest, size."""


class Registry:
    """A registry that anybody may read, such as registry.k8s.io: it sends clients to the storage nearest to them."""

    def __init__(self, address: str, fetcher: Fetcher) -> None:
        self.address = address
        self.fetcher = fetcher

    def pull(self, reference: str, digest: str, architecture: str, archive: Path) -> None:
        """Write the image for Linux on an architecture to `archive`, under the name `reference`.

        `digest` may be a tag.

        Raises:
            WayError: the registry has it not, or something else under its digest.
        """
        self.fetcher.reach_official(self.address)
        repository = reference.partition("/")[2].rpartition(":")[0]
        with tempfile.TemporaryDirectory(dir=archive.parent) as folder:
            chosen = self.manifest(repository, {"digest": digest}, architecture, Path(folder))
            content = (Path(folder) / "manifest").read_bytes()
            manifest = json.loads(content)
            with tarfile.open(archive, "w", format=tarfile.PAX_FORMAT) as tar:
                media_type = manifest.get("mediaType") or chosen.get("mediaType", oci.MANIFEST)
                oci.add(tar, "oci-layout", oci.encoded({"imageLayoutVersion": "1.0.0"}))
                oci.add(tar, "index.json", oci.encoded(oci.index(reference, content, media_type)))
                oci.add(tar, oci.blob(oci.digest(content)), content)
                for blob in {one["digest"]: one for one in (manifest["config"], *manifest["layers"])}.values():
                    path = self.fetch(repository, "blobs", blob, Path(folder) / "blob")
                    entry = tarfile.TarInfo(oci.blob(blob["digest"]))
                    entry.size = path.stat().st_size
                    with path.open("rb") as opened:
                        tar.addfile(entry, opened)

    def manifest(self, repository: str, described: Described, architecture: str, folder: Path) -> Described:
        """Fetch the manifest of an architecture, through the index where there is one; how it was described."""
        path = self.fetch(repository, "manifests", described, folder / "manifest")
        entries = json.loads(path.read_bytes()).get("manifests")
        if entries is None:
            return described
        wanted = {"os": "linux", "architecture": architecture}
        for entry in entries:
            if wanted.items() <= entry.get("platform", {}).items():
                return self.manifest(repository, entry, architecture, folder)
        raise WayError(f"{self.address}/{repository} has no image for linux/{architecture}")

    def fetch(self, repository: str, kind: str, described: Described, path: Path) -> Path:
        """Write a blob or a manifest to `path`, if its content is what its digest says."""
        digest = described["digest"]
        url = f"{self.address}/v2/{repository}/{kind}/{digest}"
        headers = {"Accept": MANIFESTS} if kind == "manifests" else {}
        found = self.save(url, path, headers)
        # A tag has no colon, and says nothing of the content.
        if ":" in digest and f"sha256:{found}" != digest:
            raise ChecksumError(url, found, digest.removeprefix("sha256:"))
        return path

    def save(self, url: str, path: Path, headers: Mapping[str, str]) -> str:
        """Write a file, with a token where the registry asks for one; its sha256."""
        try:
            return self.fetcher.save(url, path, headers)
        except RefusedError as error:
            if error.status != UNAUTHORIZED:
                raise
            # Anonymous clients need a token too.
            token = {"Authorization": f"Bearer {self.token(error)}"}
            return self.fetcher.save(error.url, path, {**headers, **token})

    def token(self, refusal: RefusedError) -> str:
        """The token for anybody, from where the refusal says that there are some.

        Raises:
            WayError: it does not say.
        """
        asked = dict(re.findall(r'(\w+)="([^"]*)"', refusal.challenge))
        if "realm" not in asked:
            raise refusal
        query = urllib.parse.urlencode({name: asked[name] for name in ("service", "scope") if name in asked})
        answer = json.loads(self.fetcher.read(f"{asked['realm']}?{query}"))
        return str(answer.get("token") or answer["access_token"])
