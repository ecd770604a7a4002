"""`make cis`: the CIS Kubernetes Benchmark, on what the machines of a stack run with."""

import json
from collections.abc import Mapping
from typing import Final

from kube_ha.cli.cis_table import CHECKS, Check, Facts
from kube_ha.cli.object_store import Memory
from kube_ha.cli.refused import RefusedError
from kube_ha.node.boot.machine import Role
from kube_ha.node.etcd.record import Keys
from kube_ha.toolchain.progress import print_table

GONE_SECONDS: Final = 7200.0
"""A machine that has written nothing for so long, while others have, is there no more."""


def show(memory: Memory) -> int:
    """Print every check and how it is answered; the exit status is 1 where one fails without a reason."""
    machines = found(memory)
    if not machines:
        raise RefusedError("no machine has said yet what it runs with: try again in a minute")
    if silent := [name for name, facts in machines.items() if facts["role"] == Role.MASTER and not facts["kubelet"]]:
        raise RefusedError(
            f"the kubelet has not told its settings on {', '.join(silent)}: agents ask once a minute, so try again. "
            "If this stays, see whether `kubectl get nodes` has it as Ready"
        )
    rows = []
    failures = 0
    for check in CHECKS:
        wrong = otherwise(check, machines)
        failures += bool(wrong and not check.reason)
        passes = "pass" if any(map(check.about, machines.values())) else "pass: no machine runs it"
        answer = f"exception: {check.reason}" if check.reason else f"FAIL: {wrong}" if wrong else passes
        rows.append((check.number, check.title, str(check.look or "no machine can tell"), answer))
    print_table(("", "check", "looked at", "result"), rows)
    exceptions = sum(bool(check.reason) for check in CHECKS)
    passed = len(CHECKS) - exceptions - failures
    print(f"{', '.join(machines)}: {passed} pass, {exceptions} are exceptions, {failures} fail")
    return 1 if failures else 0


def found(memory: Memory) -> Mapping[str, Facts]:
    """Machine → what it runs with."""
    keys = Keys(memory.uid)
    listed = memory.store.list(keys.all_settings)
    newest = max((one.modified for one in listed), default=0.0)
    return {
        one.key.removeprefix(keys.all_settings).removesuffix(".json"): json.loads(memory.store.get(one.key)[0])
        for one in listed
        if newest - one.modified < GONE_SECONDS
    }


def otherwise(check: Check, machines: Mapping[str, Facts]) -> str:
    """The failures and their machines; empty if there are none."""
    if check.look is None:
        return ""
    answers = {name: check.look.wrong(facts) for name, facts in machines.items() if check.about(facts)}
    return "; ".join(f"{name}: {answer}" for name, answer in answers.items() if answer)
