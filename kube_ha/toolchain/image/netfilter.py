"""Debian's netfilter programs and their libraries, as content for the kube-proxy image."""

from pathlib import Path
from typing import Final

from kube_ha.toolchain.image import debian_programs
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
"""Command names that link to xtables-nft-multi."""

LINKS: Final = tuple(Link(path=f"usr/sbin/{name}", target=Path(XTABLES).name) for name in XTABLES_NAMES)

PROGRAMS: Final = ("usr/sbin/nft", XTABLES, "usr/sbin/conntrack")

PROTOCOLS: Final = "etc/protocols"
"""Path of the file that maps IP protocol numbers to names. The kube-proxy image needs it. Without this file, nft lists
`6` where kube-proxy wrote `tcp`. kube-proxy then treats every Service's rules as stale and deletes them at each restart
and hourly full sync.
"""


def content(root: Path) -> list[File | Link]:
    """Return the netfilter programs and extensions in `root`, with all their shared libraries."""
    extensions = sorted(str(path.relative_to(root)) for path in root.glob("usr/lib/*/xtables/*.so"))
    return [
        *debian_programs.content(root, [*PROGRAMS, *extensions]),
        *LINKS,
        File(path=PROTOCOLS, source=root / PROTOCOLS),
    ]
