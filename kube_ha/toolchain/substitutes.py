"""The rule for substitutes: source builds, home-made images and mock providers in place of official downloads.

A substitute is used only if the official host is unreachable, and only for a local stack, an emulated run, or a cloud
stack that sets `allowSubstitutes`. The run says so in one line.
"""

from typing import Final

from kube_ha.toolchain.fetcher import UnreachableError, host_of
from kube_ha.toolchain.progress import warn
from kube_ha.toolchain.way_error import WayError

SETTING: Final = "allowSubstitutes"


class Substitutes:
    """Decides whether a run may use substitutes, and records the hosts that made them necessary."""

    def __init__(self, *, allowed: bool) -> None:
        self.allowed = allowed
        self.origins: set[str] = set()
        """Official hosts, as URLs, whose files are substituted."""
        self._announced = False

    def permit(self, what: str, error: UnreachableError) -> None:
        """Record that `what` is substituted, or raise `WayError` if this run may not do that."""
        if not self.allowed:
            raise WayError(
                f"cannot download {what}: {error}. Check your connection and HTTPS_PROXY. A cloud stack uses only"
                f" official downloads, unless its stack file sets `kube-ha:{SETTING}: true`"
            ) from error
        self.origins.add(error.origin)

    def announce(self) -> None:
        """Print the one line about substitutes, if any are used and it was not printed yet."""
        if self.origins and not self._announced:
            self._announced = True
            warn(
                f"cannot reach {', '.join(sorted(map(host_of, self.origins)))}: using substitutes (source builds, mock"
                " providers). The next run with internet access uses the official downloads."
            )
