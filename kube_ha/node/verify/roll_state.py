"""The messages with which the first machine of a rolling update reports its application checks."""

from typing import Final

from kube_ha.node.base import released_sentences

PENDING_TEXT: Final = released_sentences.CHECKS_PENDING
REPAIR_SECONDS: Final = 120.0
"""Time for which an update tolerates a reported failure, because it may still be repairing the cause."""
ADVICE: Final = "No further machine is replaced. Revert or correct the change, and run `pulumi up` again."
CONDITION_REASON: Final = "UpdateStopped"
"""Reason of the Node condition `ControlPlaneProblem` while the checks fail."""


def failure_text(failure: str) -> str:
    return f"{released_sentences.CHECKS_FAILED}, because {failure}"
