"""Debian's netfilter programs as the content of an image: what kube-proxy starts, and all that it loads."""

from pathlib import Path
from typing import Final

from kube_ha.offline.images import debian_programs
from kube_ha.toolchain.image.oci import File, Link

XTABLES: Final = "usr/sbin/xtables-nft-multi"

XTABLES_NAMES: Final = (
    "iptables",
    "iptables-restore",
    "iptables-save",
    "ip6tables",
    "ip6tables-restore",
    "ip6tables-save",
)
"""Names under which xtables-nft-multi is started."""

LINKS: Final = tuple(Link(path=f"usr/sbin/{name}", target=Path(XTABLES).name) for name in XTABLES_NAMES)

PROGRAMS: Final = ("usr/sbin/nft", XTABLES, "usr/sbin/conntrack")

PROTOCOLS: Final = "etc/protocols"
"""Without it nft lists `6` where kube-proxy wrote `tcp`. kube-proxy then takes every Service for left over and deletes
it, when it restarts and in its hourly full sync."""


def content(root: Path) -> list[File | Link]:
    """Debian's netfilter programs with every shared library that they load."""
    extensions = sorted(str(path.relative_to(root)) for path in root.glob("usr/lib/*/xtables/*.so"))
    return [
        *debian_programs.content(root, [*PROGRAMS, *extensions]),
        *LINKS,
        File(path=PROTOCOLS, source=root / PROTOCOLS),
    ]
