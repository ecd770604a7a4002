"""Render a worker's cloud-init, which only fetches, verifies and starts the worker's program.

If the cloud has a secret store, the worker reads the bootstrap token from it with its own role. Otherwise the token is
part of the cloud-init.
"""

import base64
import gzip
from collections.abc import Iterator
from typing import Any, Final

from kube_ha.node import program
from kube_ha.node.boot import cloud_init
from kube_ha.node.program import launcher
from kube_ha.node.workers import configuring, worker_files
from kube_ha.node.workers.specification import Worker
from kube_ha.node.workers.worker import boot_files
from kube_ha.toolchain import cache
from kube_ha.toolchain.machines import bundle

INLINE: Final = "/opt/kube-ha/inline"
"""Folder that replaces the bucket on a worker that has none."""


def render(worker: Worker) -> str:
    """Render a `#cloud-config`. If it contains the bootstrap token, treat it as a secret until the token expires."""
    return cloud_init.encode(cloud_config(worker))


def cloud_config(worker: Worker) -> dict[str, list[Any]]:
    """Return the files, packages and commands that set up a worker, in cloud-init's format."""
    files = boot_files(worker, launcher_script(worker))
    needs_mirror = worker.files and not worker_files.has_package_archive(worker)
    return {
        "write_files": [
            *(cloud_init.file_entry(path, text, f"{mode:04o}") for path, (text, mode) in files.items()),
            *(() if worker.bucket else inline_programs(worker)),
        ],
        **({"packages": list(worker_files.PACKAGES)} if needs_mirror else {}),
        "runcmd": [["systemctl", "enable", "--now", "--no-block", configuring.UNIT]],
    }


def launcher_script(worker: Worker) -> str:
    fetch = worker.platform.fetch if worker.bucket else f'cp "{INLINE}/$KEY" "$FILE"'
    return launcher.script(launcher.WORKER, fetch=fetch, bucket=worker.bucket, index=program.WORKER_INDEX)


def inline_programs(worker: Worker) -> Iterator[dict[str, str]]:
    """Yield the `write_files` entries that carry the program to a worker without a bucket.

    Never use them in a Pulumi resource. They change with the code, and the compressed bytes depend on zlib.
    """
    built = bundle.build_worker(cache.root() / "agent", worker.cloud)
    content = base64.b64encode(gzip.compress(built.file.read_bytes(), mtime=0)).decode()
    yield {**cloud_init.file_entry(f"{INLINE}/{built.key}", content, "0600"), "encoding": "gz+b64"}
    yield cloud_init.file_entry(f"{INLINE}/{program.WORKER_INDEX}", f"{built.sha256}\n", "0600")
