"""`make cis`: the CIS Kubernetes Benchmark, on what the machines of a stack run with."""

import json
from collections.abc import Collection, Mapping, Sequence
from typing import Final

from kube_ha.cli.cis_table import CHECKS, Check, Facts
from kube_ha.cli.deletion import Resource, declared
from kube_ha.cli.engine import Engine
from kube_ha.cli.object_store import Memory, memory
from kube_ha.cli.refused import RefusedError
from kube_ha.node.boot.machine import Role
from kube_ha.node.etcd.record import Keys
from kube_ha.toolchain.progress import print_table, step
from kube_ha.waiting import comes_true

GONE_SECONDS: Final = 7200.0
"""A machine that has written nothing for so long, while others have, is there no more."""
WAIT_SECONDS: Final = 180.0
"""Longest wait for the machines' reports. Agents look at their machine once a minute."""
PAUSE_SECONDS: Final = 2.0


def run(engine: Engine) -> int:
    """Judge the machines of a stack, and return the exit status."""
    return show(memory(engine), machine_names(engine.resources()))


def machine_names(resources: Sequence[Resource]) -> set[str]:
    """Return the names of the control plane nodes and etcd members in a stack's state."""
    declaration = declared(resources) or {}
    return {machine["name"] for role in ("masters", "members") for machine in declaration.get(role, ())}


def show(memory: Memory, expected: Collection[str] = ()) -> int:
    """Print the result of every check. Return 1 if a check fails that is no documented exception, else 0.

    Right after `up`, the `expected` machines have not all reported their settings, so this waits for them.
    """
    machines = found(memory)
    if not is_complete(machines, expected):
        with step("waiting for the machines to report their settings"):
            comes_true(lambda: is_complete(found(memory), expected), WAIT_SECONDS, PAUSE_SECONDS)
        machines = found(memory)
    if silent := unreported(machines, expected):
        raise RefusedError(
            f"no settings from {', '.join(silent)} after {WAIT_SECONDS:.0f} s. Check that `kubectl get nodes` shows"
            " every control plane node as Ready, and that the machines reach the stack's bucket"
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


def unreported(machines: Mapping[str, Facts], expected: Collection[str]) -> list[str]:
    """Return the machines whose report is missing, or lacks the kubelet's settings."""
    if not machines and not expected:
        return ["any machine"]
    silent = [name for name, facts in machines.items() if facts["role"] == Role.MASTER and not facts["kubelet"]]
    return sorted({*silent, *(name for name in expected if name not in machines)})


def is_complete(machines: Mapping[str, Facts], expected: Collection[str]) -> bool:
    """Return whether all reports are there. A kube-proxy that has only just started does not serve its settings yet."""
    starting = (facts["flags"].get("kube-proxy") is not None and not facts["kube-proxy"] for facts in machines.values())
    return not unreported(machines, expected) and not any(starting)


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
