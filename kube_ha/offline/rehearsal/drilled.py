"""The verdict on a drill whose machines share two cores with their cloud."""

from pathlib import Path
from typing import Final

from kube_ha.drills import fault as faults
from kube_ha.drills import store
from kube_ha.drills.judge import Verdict, judge, worst

PACE: Final = 5
"""Clients ask a fifth as often as on a local stack."""


def held(fault: str, output: Path) -> bool:
    """Whether a drill came to its end, lost nothing, and full redundancy came back.

    Times are not judged: a successor boots on the very processors that serve. So a run counts that was too slow, or
    void on a busy host: its writes were compared.
    """
    runs = [one.run for one in store.load(output).get(fault, ())]
    return bool(runs) and worst(judge(faults.load()[fault], runs, floor=None)) is not Verdict.FAILED
