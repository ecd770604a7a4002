"""The warnings with which the first node of a rolling update reports its application checks.

They are part of the agent's status message, which the other agents and the Pulumi providers read.
"""

from typing import Final

PENDING: Final = "checks-pending"
FAILED: Final = "checks-failed"
PENDING_TEXT: Final = "testing whether applications still work on this new machine"
STOPPED: Final = "the update stopped at this machine"
REPAIR_SECONDS: Final = 120.0
"""Time for which an update tolerates a reported failure, because it may still be repairing the cause."""
ADVICE: Final = "No further machine is replaced. Revert or correct the change, and run `pulumi up` again."


def failure_text(failure: str) -> str:
    return f"{STOPPED}, because {failure}"


def has_failed(message: str) -> bool:
    return STOPPED in message


def find(message: str) -> str:
    """Return the part of an agent's status message about unfinished or failed checks, or an empty string."""
    if has_failed(message):
        return message[message.index(STOPPED) :]
    return PENDING_TEXT if PENDING_TEXT in message else ""
