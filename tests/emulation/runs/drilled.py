"""Run and evaluate drills whose machines share the host's CPUs with the emulated cloud."""

import sys
from collections.abc import Callable
from pathlib import Path
from subprocess import CompletedProcess
from typing import Final

from kube_ha.drills import fault as faults
from kube_ha.drills import store
from kube_ha.drills.judge import Verdict, judge, worst_verdict

PACE: Final = 5
"""Factor by which clients send requests less often than on a local stack."""

ATTEMPTS: Final = 3


def run_with_retries(attempt: Callable[[], CompletedProcess[str]], fault: str, output: Path) -> CompletedProcess[str]:
    """Run a drill, and retry only if it aborts without a result.

    On a busy host, the load balancer closes the connections to an API server that misses its health checks.
    """
    result = attempt()
    for _ in range(ATTEMPTS - 1):
        if store.load(output).get(fault):
            break
        print(
            f"  drill {fault} aborted without a result; retrying: {result.stderr.strip()}", file=sys.stderr, flush=True
        )
        result = attempt()
    return result


def has_passed(fault: str, output: Path) -> bool:
    """Return whether a drill finished, lost no writes and restored full redundancy.

    Timing is not checked, because a replacement boots on the same CPUs that serve requests. A run that was too slow or
    inconclusive still counts, because its writes were compared.
    """
    runs = [record.run for record in store.load(output).get(fault, ())]
    return bool(runs) and worst_verdict(judge(faults.load()[fault], runs, floor=None)) is not Verdict.FAILED
