"""The Debian packages that machines of a cloud get, pinned by sha256: `kube_ha/toolchain/debian/<architecture>`.

Each file is a package index as Debian's own, of all that `PURPOSES` need, so that every desk gets the same packages,
whatever it runs itself. With apt, `python -m kube_ha.toolchain.debian_lock` takes what Debian has now: after a fix
in one of them, and with every release of this program.
"""

import re
import sys
import tempfile
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path
from typing import Final

from kube_ha.toolchain.way_error import WayError, run

FOLDER: Final = Path(__file__).parent / "debian"

SUITE: Final = "bookworm"

PURPOSES: Final[Mapping[str, tuple[str, ...]]] = {
    "machines": (
        "haproxy",  # the proxy from a master to etcd's members
        "nftables",  # pods leave with their node's address
    ),
    # The packages for container images if no registry can be reached, see plain_images.py.
    "images": ("ca-certificates", "catatonit", "conntrack", "iptables", "nftables"),
    "nginx": ("nginx", "libnginx-mod-stream"),  # local balancers that are to run it
}
"""Purpose → the packages that are asked for by name."""

ALONE: Final = "nginx"
"""The purpose whose packages need nothing that their machines' image lacks."""

EVERYWHERE: Final = "required"
"""Priority of packages without which a Debian does not start."""

KEPT: Final = (
    "Package", "Version", "Architecture", "Multi-Arch", "Essential", "Priority", "Pre-Depends", "Depends", "Conflicts",
    "Breaks", "Replaces", "Provides", "Filename", "Size", "SHA256",
)  # fmt: skip
"""Fields that apt decides by, and where the file is."""

PURPOSE: Final = "Purpose"
"""A field of ours."""

MERGED: Final = "usr-is-merged"
"""Said to be there already, or apt would take the converter of old systems, with all of Perl."""

HEAD: Final = "# As Debian had them at "

SOURCES: Final = "".join(
    f"deb {address} {suite} main\n"
    for address, suite in (
        ("https://deb.debian.org/debian", SUITE),
        ("https://deb.debian.org/debian", f"{SUITE}-updates"),
        ("https://deb.debian.org/debian-security", f"{SUITE}-security"),
    )
)


@dataclass(frozen=True)
class Package:
    """One entry of an index."""

    fields: Mapping[str, str]

    @property
    def name(self) -> str:
        """The file's own name."""
        return self.fields["Filename"].rpartition("/")[2]

    def __str__(self) -> str:
        return "".join(f"{name}: {value}\n" for name, value in self.fields.items())


def locked(architecture: str, purpose: str) -> list[Package]:
    """The packages that a purpose needs on machines of an architecture."""
    found = packages((FOLDER / architecture).read_text())
    return [package for package in found if purpose in package.fields[PURPOSE].split()]


def date(architecture: str) -> str:
    """When the lock was made, as snapshot.debian.org writes it."""
    return (FOLDER / architecture).read_text().partition("\n")[0].removeprefix(HEAD)


def packages(index: str) -> Iterator[Package]:
    """The entries of an index."""
    for block in re.split(r"\n\n+", index):
        fields = re.findall(r"^([\w-]+): (.*)$", block, re.MULTILINE)
        if fields:
            yield Package(dict(fields))


class Apt:
    """apt as it would be on a bare machine of an architecture, with this desk's mirrors; it needs no root."""

    def __init__(self, folder: Path, architecture: str) -> None:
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
        if f" {SUITE} " not in run(["apt-get", "indextargets", "--format", "$(CREATED_BY) $(RELEASE) "]):
            (folder / "sources.list").write_text(SOURCES)
            settings |= {"Dir::Etc::SourceList": f"{folder}/sources.list", "Dir::Etc::SourceParts": "-"}
        self.options = [f"-o{name}={value}" for name, value in settings.items()]
        run(["apt-get", *self.options, "--quiet=2", "update"])

    def needs(self, names: Sequence[str]) -> list[Package]:
        """The packages with all that they need."""
        planned = run(["apt-get", *self.options, "--simulate", "install", MERGED, *names])
        found = re.findall(r"^Inst (\S+) \((\S+) ", planned, re.MULTILINE)
        chosen = [f"{name}={version}" for name, version in found if name != MERGED]
        return list(packages(run(["apt-cache", *self.options, "show", *chosen])))


def resolved(architecture: str) -> list[Package]:
    """The packages of all purposes, as Debian has them now; apt checks its signatures.

    Raises:
        WayError: there is no apt here, or it failed.
    """
    purposes: dict[str, list[str]] = {}
    found: dict[str, Package] = {}
    with tempfile.TemporaryDirectory() as folder:
        apt = Apt(Path(folder), architecture)
        for purpose, names in PURPOSES.items():
            for package in apt.needs(names):
                name = package.fields["Package"]
                if purpose == "machines" and package.fields["Priority"] == EVERYWHERE:
                    continue
                if purpose == ALONE and name not in names:
                    continue
                found[name] = package
                purposes.setdefault(name, []).append(purpose)
    return [
        Package({**{key: entry.fields[key] for key in KEPT if key in entry.fields}, PURPOSE: " ".join(purposes[name])})
        for name, entry in sorted(found.items())
    ]


def main() -> int:
    """Write the locks; the exit status."""
    now = datetime.now(UTC).strftime("%Y%m%dT%H%M%SZ")
    try:
        for architecture in ("amd64", "arm64"):
            entries = resolved(architecture)
            text = "\n".join([f"{HEAD}{now}\n", *map(str, entries)])
            (FOLDER / architecture).write_text(text)
            print(f"{FOLDER / architecture}: {len(entries)} packages")
    except WayError as error:
        print(f"error: {error}", file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
