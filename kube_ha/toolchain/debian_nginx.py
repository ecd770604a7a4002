"""Debian's Nginx with its stream module, as files that the balancers of a local stack fetch where they are to run it.

Every library that they need is in the machines' image. Nginx itself is not: its packages would replace everybody's.
"""

import hashlib
import tempfile
from pathlib import Path
from typing import Final

from kube_ha.node.balancers import nginx
from kube_ha.toolchain import cache, deb, debian_lock, debian_packages
from kube_ha.toolchain.artifacts import Artifact
from kube_ha.toolchain.fetcher import Fetcher
from kube_ha.toolchain.image.catalogue import sha256
from kube_ha.toolchain.platforms import here

PURPOSE: Final = "nginx"

FILES: Final = {nginx.PROGRAM: "usr/sbin/nginx", nginx.MODULE: "usr/lib/nginx/modules/ngx_stream_module.so"}
"""Path on machines → in the packages."""


def build(fetcher: Fetcher | None = None) -> tuple[Artifact, ...]:
    """The files, got if they are not there.

    Raises:
        WayError: a package can be had nowhere.
    """
    architecture = here().architecture
    locked = debian_lock.locked(architecture, PURPOSE)
    folder = cache.root() / "packages" / f"nginx-{hashlib.sha256(''.join(map(str, locked)).encode()).hexdigest()[:16]}"
    if not folder.exists():
        folder.parent.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=folder.parent) as fresh:
            packages, root = Path(fresh, "packages"), Path(fresh, "root")
            packages.mkdir()
            for package in debian_packages.fetch(architecture, PURPOSE, packages, fetcher or Fetcher()):
                deb.unpack(package, root)
            root.rename(folder)
    return tuple(
        Artifact(
            name=Path(path).name, version=version(locked), source=folder / source, sha256=sha256(folder / source),
            path=path, executable=path == nginx.PROGRAM, roles=("balancer",),
        )
        for path, source in FILES.items()
    )  # fmt: skip


def version(locked: list[debian_lock.Package]) -> str:
    """Debian's, of the program."""
    return next(package.fields["Version"] for package in locked if package.fields["Package"] == "nginx")
