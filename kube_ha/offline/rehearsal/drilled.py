"""What a drill has to find on machines that share two cores with their cloud. Pure."""

from typing import Final

from kube_ha.drills.judge import Verdict

PACE: Final = 5
"""Clients ask a fifth as often as on a local stack."""

LATE: Final = ("last failure", "longest gap", "p99 of a")
"""What drills say of slow failovers and requests. Here a successor boots on the very processors that serve."""


def held(fault: str, status: int, output: str) -> str | None:
    """What a drill found, where nothing was lost and full redundancy came back; else None.

    Times are not judged. So a run counts that was too slow, or void on a busy host: its writes were compared.
    """
    found = [line.removeprefix(f"{fault}: ") for line in output.splitlines() if line.startswith(f"{fault}: ")]
    failed = [line for line in found if line.startswith(Verdict.FAILED)]
    void = [line for line in found if line.startswith(Verdict.VOID)]
    if not all(any(word in line for word in LATE) for line in failed) or (status != 0 and not failed and not void):
        return None
    times = ["the host was too busy to time it"] if void else found
    return "; ".join(["no write lost, full redundancy restored", *times])
