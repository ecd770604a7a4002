"""The verdict on a drill whose machines share two cores with their cloud."""

import sys
from collections.abc import Callable
from pathlib import Path
from subprocess import CompletedProcess
from typing import Final

from kube_ha.drills import fault as faults
from kube_ha.drills import store
from kube_ha.drills.judge import Verdict, judge, worst

PACE: Final = 5
"""Clients ask a fifth as often as on a local stack."""

ATTEMPTS: Final = 3


def finished(attempt: Callable[[], CompletedProcess[str]], fault: str, output: Path) -> CompletedProcess[str]:
    """Run a drill, and again while it breaks off without a result: on a busy host the load balancer ends the
    connections of an API server that misses its checks. A result stands, whatever it is."""
    done = attempt()
    for _ in range(ATTEMPTS - 1):
        if store.load(output).get(fault):
            break
        print(f"  drill {fault} broke off, and is run again: {done.stderr.strip()}", file=sys.stderr, flush=True)
        done = attempt()
    return done


def held(fault: str, output: Path) -> bool:
    """Whether a drill came to its end, lost nothing, and full redundancy came back.

    Times are not judged: a successor boots on the very processors that serve. So a run counts that was too slow, or
    void on a busy host: its writes were compared.
    """
    runs = [one.run for one in store.load(output).get(fault, ())]
    return bool(runs) and worst(judge(faults.load()[fault], runs, floor=None)) is not Verdict.FAILED
