"""Package Python, HAProxy, Keepalived, nft and curl so that they run on any Linux distribution.

The programs come from pinned Debian 12 packages. Each starts through Debian's own dynamic loader and libraries, so a
host needs no package manager, and its own libraries do not matter. The archive contains:

    bin/<program>       shell script that starts the program
    loaders/<program>   link to the loader, which gives the process its name
    libexec/<program>   the executable
    lib/                shared libraries and Python's standard library
    licenses/           the copyright file of each package
"""

import io
import tarfile
from collections.abc import Iterator
from pathlib import Path
from typing import Final

from kube_ha.node.base.scripts import without_comments

PROGRAMS: Final = {
    "python3": "usr/bin/python3.11",
    "haproxy": "usr/sbin/haproxy",
    "keepalived": "usr/sbin/keepalived",
    "nft": "usr/sbin/nft",
    "curl": "usr/bin/curl",
}

LAUNCHER: Final = Path(__file__).with_suffix(".sh").read_text()
"""Script that starts a program. With `--argv0`, Python finds its library, and HAProxy reloads through this script."""

NFT_FALLBACK: Final = without_comments(Path(__file__).with_name("nft_fallback.sh").read_text(), ".sh")
"""Part of nft's launcher. Debian 12's nft crashes once nft 1.1.2 or newer has created a named set in any table.

The host's own nft takes over only after such a crash, because its sets would crash every other old nft, such as the
one in kube-proxy's older images.
"""
NFT_LAUNCHER: Final = LAUNCHER.replace('exec "$root', f'{NFT_FALLBACK}exec "$root')


def loader(root: Path) -> Path:
    """Return the dynamic loader among the Debian packages that are unpacked in `root`."""
    return next(root.glob("usr/lib/*-linux-gnu/ld-linux-*.so.*"))


def write(root: Path, archive: Path) -> None:
    """Write the archive from the Debian packages that are unpacked in `root`. Equal packages give equal bytes."""
    with tarfile.open(archive, "w", format=tarfile.PAX_FORMAT) as tar:
        for name, content in sorted(entries(root)):
            member = tarfile.TarInfo(name)
            if isinstance(content, str):
                member.type, member.linkname = tarfile.SYMTYPE, content
                tar.addfile(member)
            else:
                member.size, member.mode = len(content), 0o755
                tar.addfile(member, io.BytesIO(content))


def entries(root: Path) -> Iterator[tuple[str, bytes | str]]:
    """Yield each path in the archive with the content of the file, or with the target of the link."""
    for name, path in PROGRAMS.items():
        yield f"bin/{name}", (NFT_LAUNCHER if name == "nft" else LAUNCHER).encode()
        yield f"loaders/{name}", f"../lib/{loader(root).name}"
        yield f"libexec/{name}", (root / path).read_bytes()
    for library in loader(root).parent.glob("*.so*"):
        yield f"lib/{library.name}", library.readlink().name if library.is_symlink() else library.read_bytes()
    for module in root.glob("usr/lib/python3.11/**/*"):
        if module.is_file() and not module.is_symlink():
            yield str(module.relative_to(root / "usr")), module.read_bytes()
    for notice in root.glob("usr/share/doc/*/copyright"):
        if notice.is_file():
            yield f"licenses/{notice.parent.name}", notice.read_bytes()
