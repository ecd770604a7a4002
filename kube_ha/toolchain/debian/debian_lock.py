"""Read and update the lock files that pin the Debian packages of cloud machines by SHA-256.

Each lock file in this folder is a package index for one Debian release and architecture. It lists the needed
packages and their dependencies, so every workstation gets the same packages. `python -m kube_ha.offline.pins`
updates the files on a host with apt. A stack's `debianSnapshot` replaces entries with newer ones.
"""

import hashlib
import re
import sys
import tempfile
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime
from itertools import product
from pathlib import Path
from typing import Final

from kube_ha.toolchain import cache
from kube_ha.toolchain.downloads import pins
from kube_ha.toolchain.downloads.fetcher import Fetcher
from kube_ha.toolchain.tools.install_method import InstallMethodError, run

FOLDER: Final = Path(__file__).parent

SUITE: Final = "bookworm"
"""Code name of Debian 12, from which local machines and substitute container images are built."""
NEWER_SUITE: Final = "trixie"
"""Code name of Debian 13. Cloud machines get the packages of both releases, so that either image works."""
SUITES: Final = (SUITE, NEWER_SUITE)

PURPOSES: Final[Mapping[str, tuple[str, ...]]] = {
    "machines": (
        "haproxy",  # proxy from a control plane node to the etcd members
        "nftables",  # masquerades outbound pod traffic
    ),
    # Packages for building container images when no registry is reachable (plain_images.py).
    "images": ("ca-certificates", "catatonit", "conntrack", "iptables", "nftables"),
    "nginx": ("nginx", "libnginx-mod-stream"),  # for local load balancers that run Nginx
    # dash and coreutils are for the image of local-path-provisioner.
    "hosts": ("python3", "haproxy", "keepalived", "nftables", "curl", "dash", "coreutils"),
}
"""The Debian packages that kube-ha needs, grouped by use.

`machines` are installed on cloud machines, `images` go into container images, `nginx` is for local load balancers, and
`hosts` are uploaded to the user's own servers. Dependencies are not listed.
"""

PURPOSES_BY_SUITE: Final[Mapping[str, Mapping[str, tuple[str, ...]]]] = {
    SUITE: PURPOSES,
    NEWER_SUITE: {"machines": PURPOSES["machines"]},
}

STANDALONE_PURPOSE: Final = "nginx"
"""Name of the package group that is pinned without its dependencies.

The local machine image already contains the dependencies of Nginx.
"""

REQUIRED_PRIORITY: Final = "required"
"""Priority of the packages that every Debian system has."""

INDEX_FIELDS: Final = (
    "Package", "Version", "Architecture", "Multi-Arch", "Essential", "Priority", "Pre-Depends", "Depends", "Conflicts",
    "Breaks", "Replaces", "Provides", "Filename", "Size", "SHA256",
)  # fmt: skip
"""Fields of a Debian package index that the lock file keeps. apt needs them to resolve dependencies and find files."""

PURPOSE: Final = "Purpose"
"""Name of an extra field in the lock file. It lists the keys of `PURPOSES` that need the package."""

MERGED: Final = "usr-is-merged"
"""Name of the Debian package that marks a system as having the merged /usr layout. Without this package, apt would add
the usrmerge converter and all of Perl as dependencies.
"""

HEAD: Final = "# As Debian had them at "


def archives(suite: str) -> dict[str, str]:
    """Return the archive that has each part of a Debian release: the release, its updates and its security fixes."""
    return {suite: "debian", f"{suite}-updates": "debian", f"{suite}-security": "debian-security"}


def sources(suite: str) -> str:
    """Return a sources.list for a Debian release, with its updates and security fixes."""
    return "".join(f"deb https://deb.debian.org/{archive} {name} main\n" for name, archive in archives(suite).items())


SOURCES: Final = sources(SUITE)


@dataclass(frozen=True)
class Package:
    fields: Mapping[str, str]

    @property
    def name(self) -> str:
        """File name of the package."""
        return self.fields["Filename"].rpartition("/")[2]

    def __str__(self) -> str:
        return "".join(f"{name}: {value}\n" for name, value in self.fields.items())


def lock_file(architecture: str, suite: str = SUITE) -> Path:
    return FOLDER / (architecture if suite == SUITE else f"{suite}-{architecture}")


def built_in(architecture: str, suite: str = SUITE) -> list[Package]:
    return list(parse_index(lock_file(architecture, suite).read_text()))


def locked(architecture: str, purpose: str, suite: str = SUITE) -> list[Package]:
    return [package for package in parse_index(text(architecture, suite)) if purpose in package.fields[PURPOSE].split()]


def text(architecture: str, suite: str = SUITE) -> str:
    """Return the lock file, with the newer packages of the selected stack's snapshot.

    Raises:
        InstallMethodError: The stack has not stored its snapshot's packages yet, and Debian's index cannot be read.
    """
    stack, own = pins.selected(), lock_file(architecture, suite).read_text()
    if stack.debian_snapshot <= built_in_date():
        return own
    if (key := f"{stack.debian_snapshot} {suite} {architecture}") not in stack.debian:
        # The cache gives a preview and the following update the same packages.
        file = cache.root() / "packages" / f"snapshot-{hashlib.sha256(f'{key}{own}'.encode()).hexdigest()[:16]}"
        if not file.exists():
            from kube_ha.toolchain.debian import debian_index  # noqa: PLC0415 - it imports this module

            with cache.atomic_write(file) as temp_file:
                temp_file.write_text(debian_index.changes_at(stack.debian_snapshot, suite, architecture, Fetcher()))
        stack.debian[key] = file.read_text()
    by_name = {package.fields["Package"]: package for package in parse_index(own)}
    for package in parse_index(stack.debian[key]):
        # A later kube-ha release may need a package for more purposes.
        earlier = by_name.get(name := package.fields["Package"], package)
        purposes = dict.fromkeys(f"{earlier.fields[PURPOSE]} {package.fields[PURPOSE]}".split())
        by_name[name] = Package({**package.fields, PURPOSE: " ".join(purposes)})
    return "\n".join(str(by_name[name]) for name in sorted(by_name))


def file_date(file: Path) -> str:
    with file.open() as opened:
        return opened.readline().strip().removeprefix(HEAD)


def built_in_date() -> str:
    """Return the time of the newest lock file. Only a later snapshot changes any package."""
    return max(file_date(file) for file in FOLDER.glob("*64"))


def date_with(snapshot: str) -> str:
    """Return the time of the packages that a stack with this snapshot gets. The snapshot may be empty."""
    return max(built_in_date(), snapshot)


def date(architecture: str, suite: str = SUITE) -> str:
    """Return the time of the packages in `text`, in the format of snapshot.debian.org."""
    snapshot = pins.selected().debian_snapshot
    return snapshot if snapshot > built_in_date() else file_date(lock_file(architecture, suite))


def parse_index(index: str) -> Iterator[Package]:
    for block in re.split(r"\n\n+", index):
        fields = re.findall(r"^([\w-]+): (.*)$", block, re.MULTILINE)
        if fields:
            yield Package(dict(fields))


class Apt:
    """Runs apt for one architecture, with an empty package database. It uses this host's mirrors and needs no root."""

    def __init__(self, folder: Path, architecture: str, suite: str = SUITE) -> None:
        for name in ("lists/partial", "cache/archives/partial"):
            (folder / name).mkdir(parents=True)
        settings = {
            "APT::Architecture": architecture,
            "APT::Architectures": architecture,
            "APT::Install-Recommends": "false",
            "APT::Sandbox::User": "",
            "Dir::Cache": f"{folder}/cache",
            "Dir::State": str(folder),
            "Dir::State::Lists": f"{folder}/lists",
            "Dir::State::status": "/dev/null",
        }
        if f" {suite} " not in run(["apt-get", "indextargets", "--format", "$(CREATED_BY) $(RELEASE) "]):
            (folder / "sources.list").write_text(sources(suite))
            settings |= {"Dir::Etc::SourceList": f"{folder}/sources.list", "Dir::Etc::SourceParts": "-"}
        self.options = [f"-o{name}={value}" for name, value in settings.items()]
        output = run(["apt-get", *self.options, "--quiet=2", "update"])
        # apt only warns about an unreachable source, which suits the user's unrelated sources.
        if not any(folder.glob("lists/*_Packages*")):
            raise InstallMethodError(
                f"cannot download the list of Debian's packages for {suite}. Check that this computer can reach its"
                f" Debian mirror. apt reported: {' | '.join(output.splitlines())}"
            )

    def resolve(self, names: Sequence[str]) -> list[Package]:
        """Return the named packages and all their dependencies."""
        planned = run(["apt-get", *self.options, "--simulate", "install", MERGED, *names])
        to_install = re.findall(r"^Inst (\S+) \((\S+) ", planned, re.MULTILINE)
        chosen = [f"{name}={version}" for name, version in to_install if name != MERGED]
        return list(parse_index(run(["apt-cache", *self.options, "show", *chosen])))


def resolve_latest(architecture: str, suite: str = SUITE) -> list[Package]:
    """Return the latest versions of all Debian packages that belong in the lock file. apt verifies the signatures.

    Raises:
        InstallMethodError: apt is not installed, or failed.
    """
    purposes: dict[str, list[str]] = {}
    by_name: dict[str, Package] = {}
    with tempfile.TemporaryDirectory() as folder:
        apt = Apt(Path(folder), architecture, suite)
        for purpose, names in PURPOSES_BY_SUITE[suite].items():
            for package in apt.resolve(names):
                name = package.fields["Package"]
                if purpose == "machines" and package.fields["Priority"] == REQUIRED_PRIORITY:
                    continue
                if purpose == STANDALONE_PURPOSE and name not in names:
                    continue
                by_name[name] = package
                purposes.setdefault(name, []).append(purpose)
    return [
        Package(
            {
                **{key: entry.fields[key] for key in INDEX_FIELDS if key in entry.fields},
                PURPOSE: " ".join(purposes[name]),
            }
        )
        for name, entry in sorted(by_name.items())
    ]


def update() -> None:
    """Write the lock files with Debian's current packages and the current time."""
    now = datetime.now(UTC).strftime("%Y%m%dT%H%M%SZ")
    resolved = {pair: resolve_latest(*pair) for pair in product(("amd64", "arm64"), SUITES)}
    for (architecture, suite), entries in resolved.items():
        lock_file(architecture, suite).write_text("\n".join([f"{HEAD}{now}\n", *map(str, entries)]))
        print(f"Pinned {len(entries)} packages in {lock_file(architecture, suite)}")


def main() -> int:
    try:
        update()
    except InstallMethodError as error:
        print(f"error: {error}", file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
