"""The words that programs of release 0.4.0 and earlier search for, because they have no codes.

Releases run side by side during an update, so new messages must keep these words. This is the only module that may
derive a code from a message, and only from the message of such a release.
"""

from collections.abc import Sequence
from typing import Any, Final

from kube_ha.node.base import codes

CHECKS_PENDING: Final = "testing whether applications still work on this new machine"
CHECKS_FAILED: Final = "the update stopped at this machine"
NO_QUORUM: Final = "no data, the cluster exists, and no quorum of it answers"
RECONFIGURING: Final = "reconfiguring"
WAITING: Final = "waiting"
"""These last two are the first word of a message or a note."""

RECOVERED_NOTHING: Final = "nothing"
"""Last word of the first line in the report of an undelete."""
EXISTING: Final = "already in the cluster"
UNDELETE_FAILURES: Final = ("not created", "not read", "not running", "not checked")
"""Starts of other lines in that report."""


def codes_in(message: str) -> tuple[str, ...]:
    found = {
        codes.CHECKS_PENDING: CHECKS_PENDING in message,
        codes.CHECKS_FAILED: CHECKS_FAILED in message,
        codes.NO_QUORUM: NO_QUORUM in message,
        codes.RECONFIGURING: message.startswith(RECONFIGURING),
    }
    return tuple(code for code, is_found in found.items() if is_found)


def with_codes(report: Any) -> Any:
    """Return the fields of a machine's report, with codes if its release sends none."""
    if not isinstance(report, dict) or "codes" in report:
        return report
    return {**report, "codes": tuple({*report.get("warnings", ()), *codes_in(str(report.get("message", "")))})}


def recovery_in(report: Sequence[str]) -> dict[str, bool]:
    """Return the fields of `Recovery` from the report of an undelete."""
    return {
        "is_empty": any(line.endswith(RECOVERED_NOTHING) for line in report[:1]),
        "has_existing": any(line.startswith(EXISTING) for line in report),
        "has_failures": any(line.startswith(UNDELETE_FAILURES) for line in report),
    }


def stage_in(note: str) -> str:
    """Return the stage that a machine's note about new settings describes."""
    if note.startswith(RECONFIGURING):
        return codes.RECONFIGURING
    return codes.WAITING if note.startswith(WAITING) else codes.WORKING
