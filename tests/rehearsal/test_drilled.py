"""Which drills let a rehearsal go on."""

import pytest

from kube_ha.offline.rehearsal.drilled import held

WELL = "no write lost, full redundancy restored"
SLOW = "failed: run 1: heal: longest gap 31.0 s on endpoint/new, floor 30 s"
VOID = "void: run 1: the probe was 0.31 s late, 0.25 allowed: too busy a machine"
LOST = "failed: run 1: 2 acknowledged writes are not in master-1, first w-7"


@pytest.mark.parametrize(
    ("status", "findings", "said"),
    [
        (0, [], WELL),
        (1, [SLOW], f"{WELL}; {SLOW}"),
        (2, [VOID], f"{WELL}; the host was too busy to time it"),
        (1, [LOST, VOID], None),
        (1, ["failed: run 1: full redundancy is not restored: master-2 is away", SLOW], None),
        (2, ["broken off: the API does not answer"], None),
        (1, [], None),
    ],
)
def test_only_times_may_be_missed(status: int, findings: list[str], said: str | None) -> None:
    output = "\n".join(["zone-silent 1/1: a zone is silent", *(f"zone-silent: {one}" for one in findings)])
    assert held("zone-silent", status, output) == said
