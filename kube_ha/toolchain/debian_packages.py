"""The packages that a cloud's stock Debian lacks, as one archive: a machine installs them without a mirror.

Every desk fetches the packages of `debian_lock`, by their sha256: from the mirrors that its own apt uses, else from
Debian's. Machines of the local cloud have them in their image.
"""

import hashlib
import io
import shutil
import subprocess
import tarfile
import tempfile
from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import Final

from kube_ha.toolchain import cache, deb, debian_lock
from kube_ha.toolchain.artifacts import Artifact
from kube_ha.toolchain.debian_lock import EVERYWHERE, PURPOSE, PURPOSES, Package
from kube_ha.toolchain.fetcher import ChecksumError, Fetcher, RefusedError, UnreachableError
from kube_ha.toolchain.image.libraries import fingerprint
from kube_ha.toolchain.platforms import here
from kube_ha.toolchain.progress import far, step
from kube_ha.toolchain.substitutes import Substitutes
from kube_ha.toolchain.way_error import WayError

PACKAGES: Final = PURPOSES["machines"]

OFFICIAL: Final = ("https://deb.debian.org/{archive}", "https://snapshot.debian.org/archive/{archive}/{date}")
"""Debian's own: what it has now, and all that it ever had."""

SECURITY: Final = "pool/updates/"
"""The path of the files in the archive of security fixes; those of the other one are beside it."""

NAME: Final = "debian-packages"

PATH: Final = "/opt/kube-ha/packages/debian.tar"
"""On machines."""

ROLES: Final = ("master",)

INDEX: Final = "Packages"
WANTED: Final = "wanted"
"""File with the names of `PACKAGES`, a line each."""


def build(architecture: str = "", fetcher: Fetcher | None = None, substitutes: Substitutes | None = None) -> Artifact:
    """Return the archive for machines of an architecture (default: this host's), and create it if it is missing.

    Raises:
        WayError: a package could not be downloaded.
    """
    architecture = architecture or here().architecture
    archive = place(architecture)
    if not archive.exists():
        with tempfile.TemporaryDirectory() as folder:
            files = fetch(architecture, "machines", Path(folder), fetcher or Fetcher(), substitutes)
            if [file.name for file in files] != [one.name for one in debian_lock.locked(architecture, "machines")]:
                # Other versions than the locked ones must not be taken for them by a later run.
                archive = archive.with_suffix(".substitute.tar")
            with cache.writing(archive) as fresh:
                write(files, fresh)
    digest = fingerprint(archive)
    return Artifact(
        name=NAME, version=digest[:12], source=archive, sha256=digest, path=PATH, executable=False, roles=ROLES
    )


def place(architecture: str) -> Path:
    """Return the path of the archive with the locked packages."""
    asked = "".join(map(str, debian_lock.locked(architecture, "machines")))
    return cache.root() / "packages" / f"locked-{architecture}-{hashlib.sha256(asked.encode()).hexdigest()[:16]}.tar"


def fetch(
    architecture: str, purpose: str, into: Path, fetcher: Fetcher, substitutes: Substitutes | None = None
) -> list[Path]:
    """Download all packages of a purpose. Without `substitutes`, as for a local stack, substitutes are allowed.

    Raises:
        WayError: a package could not be downloaded.
    """
    mirrors = [*own_mirrors(), *OFFICIAL]
    date = debian_lock.date(architecture)
    with step(f"Debian packages for {architecture}"):
        try:
            return download(debian_lock.locked(architecture, purpose), into, mirrors, date, fetcher)
        except UnreachableError as error:
            # A mirror drops a package when it has a newer one, and the archive of old versions is unreachable.
            if not shutil.which("apt-get"):
                raise
            substitutes = substitutes or Substitutes(allowed=True)
            substitutes.permit("the locked versions of Debian's packages", error)
            substitutes.announce()
            newer = [one for one in debian_lock.resolved(architecture) if purpose in one.fields[PURPOSE].split()]
            return download(newer, into, mirrors, date, fetcher)


def download(
    packages: Sequence[Package], into: Path, mirrors: Sequence[str], date: str, fetcher: Fetcher
) -> list[Path]:
    """Download packages, each from the first mirror that has it.

    Raises:
        ChecksumError: a mirror served other content.
        UnreachableError: no reachable mirror has a package, and the last mirror is unreachable.
        WayError: a package could not be downloaded for another reason.
    """
    files = []
    for number, package in enumerate(packages, 1):
        archive = "debian-security" if package.fields["Filename"].startswith(SECURITY) else "debian"
        urls = [f"{mirror.format(archive=archive, date=date)}/{package.fields['Filename']}" for mirror in mirrors]
        files.append(from_first_mirror(package, urls, into / package.name, fetcher))
        far(f"{number} of {len(packages)}")
    return files


def from_first_mirror(package: Package, urls: Sequence[str], path: Path, fetcher: Fetcher) -> Path:
    errors: list[WayError] = []
    for url in urls:
        try:
            digest = fetcher.save(url, path)
        except WayError as error:
            errors.append(error)
            continue
        if digest != package.fields["SHA256"]:
            raise ChecksumError(url, digest, package.fields["SHA256"])
        return path
    last = errors[-1]
    # Any other error is a download that failed, which must be reported.
    if isinstance(last, UnreachableError) and all(isinstance(one, UnreachableError | RefusedError) for one in errors):
        raise last
    raise WayError(f"{package.name}: {'; '.join(dict.fromkeys(map(str, errors)))}")


def own_mirrors() -> list[str]:
    """The Debian mirrors of this machine's own apt, as `OFFICIAL`; none if it is another distribution's."""
    if not shutil.which("apt-get"):
        return []
    asked = ("apt-get", "indextargets", "--format", "$(REPO_URI)", "Created-By: Packages")
    listed = subprocess.run(asked, capture_output=True, text=True, check=False).stdout.split()
    roots = (address.rstrip("/").rpartition("/") for address in listed if address.startswith("http"))
    return list(dict.fromkeys(f"{root}/{{archive}}" for root, _, archive in roots if archive.startswith("debian")))


def write(packages: Iterable[Path], archive: Path) -> None:
    """A tar that is a repository for apt once it is unpacked: packages, their index, and the names to ask it for."""
    entries = []
    with tarfile.open(archive, "w", format=tarfile.PAX_FORMAT) as tar:
        for package in packages:
            description = deb.description(package)
            if f"\nPriority: {EVERYWHERE}\n" in f"\n{description}\n":
                continue
            content = package.read_bytes()
            entries.append(f"{description}\n{described(package.name, content)}")
            add(tar, package.name, content)
        add(tar, INDEX, "\n".join(entries).encode())
        add(tar, WANTED, "\n".join(PACKAGES).encode())


def described(name: str, content: bytes) -> str:
    """An index's fields for a file, beside the package's own."""
    return f"Filename: ./{name}\nSize: {len(content)}\nSHA256: {hashlib.sha256(content).hexdigest()}\n"


def add(tar: tarfile.TarFile, name: str, content: bytes) -> None:
    """A file that is the same for the same content."""
    member = tarfile.TarInfo(name)
    member.size = len(content)
    tar.addfile(member, io.BytesIO(content))


if __name__ == "__main__":
    print(build().source)
