"""Write single-layer OCI image archives. The same files always produce the same bytes."""

import hashlib
import io
import json
import tarfile
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final

MANIFEST: Final = "application/vnd.oci.image.manifest.v1+json"
CONFIG: Final = "application/vnd.oci.image.config.v1+json"
LAYER: Final = "application/vnd.oci.image.layer.v1.tar"
"""Media type of an uncompressed image layer. Layers are not compressed, because a booting machine can read a large
layer faster than it can decompress a small one.
"""


@dataclass(frozen=True, kw_only=True)
class File:
    path: str
    """Path relative to the image root."""
    source: Path
    executable: bool = False


@dataclass(frozen=True, kw_only=True)
class Link:
    path: str
    target: str


@dataclass(frozen=True, kw_only=True)
class Image:
    reference: str
    """Name and tag, such as `registry.k8s.io/kube-proxy:v1.37.2`."""
    architecture: str
    """OCI architecture name: amd64 or arm64."""
    entrypoint: tuple[str, ...]
    content: tuple[File | Link, ...]
    user: str = ""
    """User as `uid:gid`. An empty string means root."""


def write(image: Image, archive: Path) -> None:
    layer = archive.with_name(f".{archive.name}.layer")
    try:
        write_layer(image.content, layer)
        with layer.open("rb") as file:
            layer_digest = hashlib.file_digest(file, "sha256").hexdigest()
        config = encode_json(configuration(image, layer_digest))
        manifest = encode_json(
            {
                "schemaVersion": 2,
                "mediaType": MANIFEST,
                "config": {"mediaType": CONFIG, "digest": digest(config), "size": len(config)},
                "layers": [{"mediaType": LAYER, "digest": f"sha256:{layer_digest}", "size": layer.stat().st_size}],
            }
        )
        with tarfile.open(archive, "w", format=tarfile.PAX_FORMAT) as tar:
            add_file(tar, "oci-layout", encode_json({"imageLayoutVersion": "1.0.0"}))
            add_file(tar, "index.json", encode_json(index(image.reference, manifest)))
            add_file(tar, blob_path(digest(manifest)), manifest)
            add_file(tar, blob_path(digest(config)), config)
            with layer.open("rb") as file:
                entry = tarfile.TarInfo(blob_path(f"sha256:{layer_digest}"))
                entry.size = layer.stat().st_size
                tar.addfile(entry, file)
    finally:
        layer.unlink(missing_ok=True)


def configuration(image: Image, layer_digest: str) -> dict[str, Any]:
    process: dict[str, Any] = {
        "Entrypoint": list(image.entrypoint),
        "Env": ["PATH=/usr/local/bin:/usr/bin:/usr/sbin"],
        "WorkingDir": "/",
    }
    if image.user:
        process["User"] = image.user
    return {
        "architecture": image.architecture,
        "os": "linux",
        "config": process,
        "rootfs": {"type": "layers", "diff_ids": [f"sha256:{layer_digest}"]},
    }


def index(reference: str, manifest: bytes, media_type: str = MANIFEST) -> dict[str, Any]:
    """Return the content of an OCI `index.json` that lists one image. containerd imports the image under the name
    `reference`.
    """
    return {
        "schemaVersion": 2,
        "manifests": [
            {
                "mediaType": media_type,
                "digest": digest(manifest),
                "size": len(manifest),
                "annotations": {"io.containerd.image.name": reference},
            }
        ],
    }


def write_layer(content: Iterable[File | Link], path: Path) -> None:
    """Write a tar file of the content and its parent directories, owned by root and without timestamps."""
    entries = sorted(content, key=lambda entry: entry.path)
    with tarfile.open(path, "w", format=tarfile.PAX_FORMAT) as tar:
        for folder in parent_directories(entry.path for entry in entries):
            member = tarfile.TarInfo(folder)
            member.type, member.mode = tarfile.DIRTYPE, 0o755
            tar.addfile(member)
        for entry in entries:
            member = tarfile.TarInfo(entry.path)
            if isinstance(entry, Link):
                member.type, member.linkname = tarfile.SYMTYPE, entry.target
                tar.addfile(member)
                continue
            member.size = entry.source.stat().st_size
            member.mode = 0o755 if entry.executable else 0o644
            with entry.source.open("rb") as file:
                tar.addfile(member, file)


def parent_directories(paths: Iterable[str]) -> list[str]:
    """Return all parent directories of the paths, outermost first."""
    return sorted({str(parent) for path in paths for parent in Path(path).parents if str(parent) != "."})


def add_file(tar: tarfile.TarFile, path: str, content: bytes) -> None:
    entry = tarfile.TarInfo(path)
    entry.size = len(content)
    tar.addfile(entry, io.BytesIO(content))


def encode_json(content: Mapping[str, Any]) -> bytes:
    """Encode `content` as deterministic JSON."""
    return json.dumps(content, sort_keys=True).encode()


def digest(content: bytes) -> str:
    return f"sha256:{hashlib.sha256(content).hexdigest()}"


def blob_path(digest: str) -> str:
    return f"blobs/{digest.replace(':', '/')}"
