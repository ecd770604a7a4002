"""The user's replacements for the official download hosts: archives from `kube-ha archive`, or a mirror.

Both have the same layout. The file of `https://HOST/PATH` is at `HOST/PATH`, so an unpacked archive is a mirror.
"""

import base64
import netrc
import os
import tempfile
import urllib.parse
import zipfile
from collections.abc import Iterator
from contextlib import contextmanager
from functools import lru_cache
from pathlib import Path
from typing import IO, Final

from kube_ha.toolchain.tools.install_method import InstallMethodError

ARCHIVE: Final = "KUBE_HA_ARCHIVE"
"""Environment variable with the paths of archives, separated by colons. With it, nothing is downloaded."""
MIRROR: Final = "KUBE_HA_MIRROR"
"""Environment variable with the base URL of a mirror."""

OWN: Final = "https://kube-ha"
"""Base URL of the files that only an archive has, because no publisher offers them."""
WHEELS: Final = f"{OWN}/wheels/"
MARKER: Final = f"{OWN}/archive.json"
MIRRORED_HOSTS: Final = frozenset({
    "deb.debian.org", "dl.google.com", "dl.k8s.io", "get.pulumi.com", "github.com", "kube-ha", "proxy.golang.org",
    "public.ecr.aws", "pypi.org", "registry-1.docker.io", "registry.k8s.io", "snapshot.debian.org",
})  # fmt: skip


def entry_name(url: str) -> str:
    return url.partition("://")[2]


def archives() -> list[Path]:
    paths = [Path(path).expanduser() for path in os.environ.get(ARCHIVE, "").strip().split(os.pathsep) if path]
    if relative := [path for path in paths if not path.is_absolute()]:
        raise InstallMethodError(
            f"{ARCHIVE}={relative[0]}: Pulumi runs in another folder, so give the full path, such as"
            f" {relative[0].absolute()}"
        )
    return paths


def mirror() -> str:
    """Return the mirror's base URL, or an empty string if there is none. Archives take precedence over a mirror."""
    address = "" if archives() else os.environ.get(MIRROR, "").strip().rstrip("/")
    if "@" in address:
        raise InstallMethodError(f"{MIRROR} contains a login, which would appear in logs. Put the login in ~/.netrc")
    if address and not (address.startswith(("https://", "http://")) and entry_name(address)):
        raise InstallMethodError(f"{MIRROR}={address}: expected a URL, such as https://mirror.example.com/kube-ha")
    return address


def is_replaced() -> bool:
    """Return whether archives or a mirror replace the official hosts."""
    return bool(archives() or mirror())


def mirrored(url: str) -> str:
    """Return the URL to request instead of `url`."""
    base = mirror()
    is_official = url.startswith("https://") and urllib.parse.urlsplit(url).netloc in MIRRORED_HOSTS
    return f"{base}/{entry_name(url)}" if base and is_official else url


def mirror_login(url: str) -> dict[str, str]:
    """Return the header with the login that ~/.netrc has for the mirror, if `url` is on the mirror."""
    if not (base := mirror()) or not url.startswith(f"{base}/"):
        return {}
    try:
        login = netrc.netrc(os.environ.get("NETRC")).authenticators(urllib.parse.urlsplit(url).hostname or "")
    except FileNotFoundError:
        return {}
    except OSError, netrc.NetrcParseError:
        # The parser's message can quote a password.
        raise InstallMethodError("cannot read ~/.netrc. Check its syntax, and that only you can read it") from None
    return {"Authorization": f"Basic {base64.b64encode(f'{login[0]}:{login[2]}'.encode()).decode()}"} if login else {}


def open_archives() -> list[zipfile.ZipFile]:
    opened = []
    for path in archives():
        try:
            opened.append(_open(path, path.stat().st_mtime_ns))
        except OSError as error:
            raise InstallMethodError(f"{ARCHIVE}={path}: {error.strerror}. Correct the path") from None
        except zipfile.BadZipFile, KeyError:
            raise InstallMethodError(
                f"{ARCHIVE}={path}: this is not a complete archive from `kube-ha archive`. Copy or write it again"
            ) from None
    return opened


@lru_cache
def _open(path: Path, _modified: int) -> zipfile.ZipFile:
    archive = zipfile.ZipFile(path)
    archive.getinfo(entry_name(MARKER))
    return archive


def open_entry(url: str) -> IO[bytes] | None:
    """Open the file of `url` in the first archive that has it."""
    name = entry_name(url)
    return next((archive.open(name) for archive in open_archives() if name in archive.NameToInfo), None)


@contextmanager
def wheel_options() -> Iterator[list[str]]:
    """Yield uv's options that take Python wheels from the archives. Without archives, uv uses its package index."""
    if not archives():
        yield []
        return
    with tempfile.TemporaryDirectory() as folder:
        for archive in open_archives():
            wheels = (name for name in archive.namelist() if name.startswith(entry_name(WHEELS)))
            archive.extractall(folder, wheels)
        yield ["--no-index", "--find-links", str(Path(folder, entry_name(WHEELS)))]
