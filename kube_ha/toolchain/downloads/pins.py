"""The checksums that a stack stores for the versions that kube-ha itself does not pin.

A checksum comes from the publisher at first use. The update saves it in the stack's state, and every later run uses the
saved value.
"""

from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass, field
from typing import Final, Self

from kube_ha.settings.state.records import Saved
from kube_ha.toolchain.tools.install_method import InstallMethodError

CHECKSUMS: Final = "checksums"
DEBIAN: Final = "debianPackages"
KEPT_SNAPSHOTS: Final = 2
"""Number of Debian snapshots whose packages stay in the state, including the one in use."""


@dataclass(frozen=True)
class Pins:
    checksums: dict[str, str] = field(default_factory=dict)
    """SHA-256 by URL or image reference. Entries of earlier versions stay, for a rollback."""
    debian: dict[str, str] = field(default_factory=dict)
    """Index entries of the Debian packages that are newer than kube-ha's, by `<snapshot> <suite> <architecture>`."""
    debian_snapshot: str = ""

    @classmethod
    def from_saved(cls, saved: Saved, debian_snapshot: str = "") -> Self:
        return cls(dict(saved.get(CHECKSUMS, {})), dict(saved.get(DEBIAN, {})), debian_snapshot)

    def to_save(self) -> dict[str, dict[str, str]]:
        others = sorted({key.split()[0] for key in self.debian} - {self.debian_snapshot})
        kept = {self.debian_snapshot, *others[1 - KEPT_SNAPSHOTS :]}
        debian = {key: text for key, text in self.debian.items() if key.split()[0] in kept}
        return {name: dict(values) for name, values in ((CHECKSUMS, self.checksums), (DEBIAN, debian)) if values}


_selected: Final[ContextVar[Pins | None]] = ContextVar("pins", default=None)


def selected() -> Pins:
    """Return the pins of the selected stack. Without a stack, nothing is remembered."""
    return _selected.get() or Pins()


@contextmanager
def select(pins: Pins) -> Iterator[None]:
    token = _selected.set(pins)
    try:
        yield
    finally:
        _selected.reset(token)


def known(name: str, built_in: Mapping[str, str]) -> str:
    """Return the checksum that kube-ha or the stack has for a URL or image, or an empty string.

    Raises:
        InstallMethodError: The stack stored another checksum than the one that a later kube-ha release brought.
    """
    stored, own = selected().checksums.get(name, ""), built_in.get(name, "")
    if stored and own and stored != own:
        raise InstallMethodError(
            f"the stack stored the sha256 {stored} for {name}, but kube-ha has {own}. The machines may run a file that"
            " the publisher did not release. Check your proxy or mirror, then upgrade to another version"
        )
    return stored or own


def require(name: str, built_in: Mapping[str, str], ask_publisher: Callable[[], str]) -> str:
    """Return the checksum of a URL or image. At first use, get it from the publisher and add it to the stack's pins."""
    return known(name, built_in) or selected().checksums.setdefault(name, ask_publisher())
