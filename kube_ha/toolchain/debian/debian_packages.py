"""Bundle extra Debian packages for cloud machines, so that the machines can install them without a mirror.

The workstation downloads the packages that debian_lock.py pins, and verifies their SHA-256. It tries its own apt
mirrors first, then Debian's. Local machines have these packages in their image.
"""

import hashlib
import io
import shutil
import subprocess
import tarfile
import tempfile
from collections.abc import Iterable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Final

from kube_ha.node.boot import apt_archive
from kube_ha.toolchain import cache
from kube_ha.toolchain.debian import deb, debian_index, debian_lock
from kube_ha.toolchain.debian.debian_lock import (
    PURPOSE,
    PURPOSES,
    PURPOSES_BY_SUITE,
    REQUIRED_PRIORITY,
    SUITE,
    SUITES,
    Package,
)
from kube_ha.toolchain.downloads import sources
from kube_ha.toolchain.downloads.fetcher import ChecksumError, Fetcher, RefusedError, UnreachableError
from kube_ha.toolchain.image.libraries import fingerprint
from kube_ha.toolchain.machines.artifacts import Artifact
from kube_ha.toolchain.platforms import host_platform
from kube_ha.toolchain.progress import step, update_progress
from kube_ha.toolchain.tools.install_method import InstallMethodError
from kube_ha.toolchain.tools.substitutes import Substitutes

PACKAGES: Final = PURPOSES["machines"]

OFFICIAL: Final = (debian_index.CURRENT, debian_index.SNAPSHOT)
"""URL templates of Debian's official archives: the current archive, and the snapshot archive with all earlier versions.
"""

SECURITY: Final = "pool/updates/"
"""Path prefix of the packages in Debian's security archive. All other packages are in Debian's main archive."""

NAME: Final = "debian-packages"

PATH: Final = apt_archive.ARCHIVE
"""Path where a cloud machine stores the tar file with its extra Debian packages."""

ROLES: Final = ("master",)

PARALLEL_DOWNLOADS: Final = 6

INDEX: Final = "Packages"
WANTED: Final = "wanted"
"""Name of a text file inside the tar file of Debian packages. It lists the packages to install, one per line."""


def build(architecture: str = "", fetcher: Fetcher | None = None, substitutes: Substitutes | None = None) -> Artifact:
    """Return the tar file of Debian packages for cloud machines, and create it if it is missing.

    `architecture` defaults to this host's architecture.

    Raises:
        InstallMethodError: A package could not be downloaded.
    """
    architecture = architecture or host_platform().architecture
    archive = archive_path(architecture)
    if not archive.exists():
        with tempfile.TemporaryDirectory() as folder:
            fetcher = fetcher or Fetcher()
            files = {
                suite: fetch(architecture, "machines", Path(folder), fetcher, substitutes, suite=suite)
                for suite in SUITES
            }
            names = [file.name for suite_files in files.values() for file in suite_files]
            if names != [package.name for package in machine_packages(architecture)]:
                # Use another file name, so that a later run does not mistake these versions for the locked versions.
                archive = archive.with_suffix(".substitute.tar")
            with cache.atomic_write(archive) as temp_file:
                write(files.pop(SUITE), temp_file, files)
    digest = fingerprint(archive)
    return Artifact(
        name=NAME, version=digest[:12], source=archive, sha256=digest, path=PATH, executable=False, roles=ROLES
    )


def machine_packages(architecture: str) -> list[Package]:
    return [package for suite in SUITES for package in debian_lock.locked(architecture, "machines", suite)]


def archive_path(architecture: str) -> Path:
    locked_index = "".join(map(str, machine_packages(architecture)))
    return (
        cache.root()
        / "packages"
        / f"locked-{architecture}-{hashlib.sha256(locked_index.encode()).hexdigest()[:16]}.tar"
    )


def fetch(
    architecture: str,
    purpose: str,
    into: Path,
    fetcher: Fetcher,
    substitutes: Substitutes | None = None,
    *,
    suite: str = SUITE,
) -> list[Path]:
    """Download one group of Debian packages from the lock file.

    If no reachable mirror has the pinned versions, download newer versions instead.

    Args:
        purpose: Name of the group, which is a key of `debian_lock.PURPOSES`.
        substitutes: Decides whether newer versions are allowed. By default, they are.

    Raises:
        InstallMethodError: A package could not be downloaded.
    """
    mirrors = [*(() if sources.archives() else host_mirrors()), *OFFICIAL]
    date = debian_lock.date(architecture, suite)
    with step(f"Debian packages for {suite} on {architecture}"):
        try:
            return download(debian_lock.locked(architecture, purpose, suite), into, mirrors, date, fetcher)
        except UnreachableError as error:
            # Mirrors drop a package when a newer version appears, and the snapshot archive is unreachable.
            if not shutil.which("apt-get"):
                raise
            substitutes = substitutes or Substitutes(allowed=True)
            substitutes.permit("the locked versions of Debian's packages", error)
            substitutes.announce()
            newer = [
                package
                for package in debian_lock.resolve_latest(architecture, suite)
                if purpose in package.fields[PURPOSE].split()
            ]
            return download(newer, into, mirrors, date, fetcher)


def download(
    packages: Sequence[Package], into: Path, mirrors: Sequence[str], date: str, fetcher: Fetcher
) -> list[Path]:
    """Download each package from the first mirror that has it.

    Raises:
        ChecksumError: A downloaded package does not match its pinned SHA-256.
        UnreachableError: The last mirror is unreachable, and no other mirror provided the package.
        InstallMethodError: A download failed for another reason.
    """

    def download_package(package: Package) -> Path:
        urls = [package_url(package, mirror, date) for mirror in mirrors]
        return from_first_mirror(package, urls, into / package.name, fetcher)

    files = []
    # Most packages are small, so their time goes to connecting. After an error, `map` cancels the waiting downloads.
    with ThreadPoolExecutor(PARALLEL_DOWNLOADS) as pool:
        for file in pool.map(download_package, packages):
            files.append(file)
            update_progress(f"{len(files)} of {len(packages)}")
    return files


def package_url(package: Package, mirror: str, date: str = "") -> str:
    archive = "debian-security" if package.fields["Filename"].startswith(SECURITY) else "debian"
    return f"{mirror.format(archive=archive, date=date)}/{package.fields['Filename']}"


def from_first_mirror(package: Package, urls: Sequence[str], path: Path, fetcher: Fetcher) -> Path:
    errors: list[InstallMethodError] = []
    for url in urls:
        try:
            digest = fetcher.save(url, path)
        except InstallMethodError as error:
            errors.append(error)
            continue
        if digest != package.fields["SHA256"]:
            raise ChecksumError(url, digest, package.fields["SHA256"])
        return path
    last = errors[-1]
    # Any other error means that a download failed, and must be reported.
    if isinstance(last, UnreachableError) and all(
        isinstance(failure, UnreachableError | RefusedError) for failure in errors
    ):
        raise last
    raise InstallMethodError(f"{package.name}: {'; '.join(dict.fromkeys(map(str, errors)))}")


def host_mirrors() -> list[str]:
    """Return URL templates, with an `{archive}` placeholder, for the Debian mirrors that this host's apt uses.

    The list is empty if the host does not run Debian.
    """
    if not shutil.which("apt-get"):
        return []
    command = ("apt-get", "indextargets", "--format", "$(REPO_URI)", "Created-By: Packages")
    listed = subprocess.run(command, capture_output=True, text=True, check=False).stdout.split()
    roots = (address.rstrip("/").rpartition("/") for address in listed if address.startswith("http"))
    return list(dict.fromkeys(f"{root}/{{archive}}" for root, _, archive in roots if archive.startswith("debian")))


def write(packages: Iterable[Path], archive: Path, other_suites: Mapping[str, Iterable[Path]] | None = None) -> None:
    """Write a tar file that unpacks to an apt repository for Debian 12.

    The repository of each release in `other_suites` is in a folder with the release's code name.
    """
    with tarfile.open(archive, "w", format=tarfile.PAX_FORMAT) as tar:
        add_repository(tar, "", packages, PACKAGES)
        for suite, files in (other_suites or {}).items():
            add_repository(tar, f"{suite}/", files, PURPOSES_BY_SUITE[suite]["machines"])


def add_repository(tar: tarfile.TarFile, folder: str, packages: Iterable[Path], wanted: Iterable[str]) -> None:
    """Add the packages, their index, and the names of the packages to install."""
    entries = []
    for package in packages:
        description = deb.control_fields(package)
        if f"\nPriority: {REQUIRED_PRIORITY}\n" in f"\n{description}\n":
            continue
        content = package.read_bytes()
        entries.append(f"{description}\n{file_fields(package.name, content)}")
        add_file(tar, folder + package.name, content)
    add_file(tar, folder + INDEX, "\n".join(entries).encode())
    add_file(tar, folder + WANTED, "\n".join(wanted).encode())


def file_fields(name: str, content: bytes) -> str:
    return f"Filename: ./{name}\nSize: {len(content)}\nSHA256: {hashlib.sha256(content).hexdigest()}\n"


def add_file(tar: tarfile.TarFile, name: str, content: bytes) -> None:
    """Add a file with fixed metadata, so that the archive is reproducible."""
    member = tarfile.TarInfo(name)
    member.size = len(content)
    tar.addfile(member, io.BytesIO(content))


if __name__ == "__main__":
    print(build().source)
