"""`kube-ha cis`: runs the CIS Kubernetes Benchmark against the settings that a stack's machines report."""

import json
from collections.abc import Collection, Mapping, Sequence
from typing import Final

from kube_ha.cli.base.engine import Engine
from kube_ha.cli.base.object_store import open_storage
from kube_ha.cli.checks.cis_table import CHECKS, Check, Facts
from kube_ha.node.base.machine import Role
from kube_ha.node.base.waiting import wait_until
from kube_ha.node.etcd.record import Keys
from kube_ha.operations.base.object_store import ClusterStorage
from kube_ha.operations.base.refused import RefusedError
from kube_ha.operations.base.stack_state import Resource, control_plane_inputs
from kube_ha.toolchain.progress import print_json, print_table, step

STALE_SECONDS: Final = 7200.0
"""Maximum age of a machine's settings report, measured from the newest report in the cluster.

An older report is ignored, because its machine no longer exists.
"""
WAIT_SECONDS: Final = 180.0
"""Maximum time to wait for all machines to report their settings. Each machine's agent collects them once a minute."""
PAUSE_SECONDS: Final = 2.0


def run(engine: Engine, *, as_json: bool = False) -> int:
    return print_results(open_storage(engine), machine_names(engine.resources()), as_json=as_json)


def machine_names(resources: Sequence[Resource]) -> set[str]:
    declaration = control_plane_inputs(resources) or {}
    return {machine["name"] for machine in (*declaration.get("masters", ()), *declaration.get("members", ()))}


def print_results(storage: ClusterStorage, expected: Collection[str] = (), *, as_json: bool = False) -> int:
    """Print the result of every CIS check. Return 1 if a check fails, otherwise 0.

    A check that kube-ha deliberately does not follow is not a failure.

    `expected` names the machines that must report their settings. This function first waits for their reports.
    """
    machines = read_reports(storage)
    if not is_complete(machines, expected):
        with step("waiting for the machines to report their settings"):
            wait_until(lambda: is_complete(read_reports(storage), expected), WAIT_SECONDS, PAUSE_SECONDS)
        machines = read_reports(storage)
    if missing := unreported(machines, expected):
        raise RefusedError(
            f"cannot run the CIS checks: received no settings report from {', '.join(missing)} within"
            f" {WAIT_SECONDS:.0f} s. Check that `kubectl get nodes` shows every control plane node as Ready."
            " Also check that the machines can upload their reports to the stack's bucket"
        )
    rows = []
    failures = exceptions = 0
    for check in CHECKS:
        failure = describe_failures(check, machines)
        reason = check.exception(machines.values())
        failures += bool(failure and not reason)
        exceptions += bool(reason)
        pass_text = "pass" if any(map(check.applies_to, machines.values())) else "pass: not applicable"
        result = f"exception: {reason}" if reason else f"FAIL: {failure}" if failure else pass_text
        rows.append((check.number, check.title, str(check.rule or "manual check"), result))
    if as_json:
        print_json([dict(zip(("number", "title", "inspected", "result"), row, strict=True)) for row in rows])
        return 1 if failures else 0
    print_table(("", "check", "inspected", "result"), rows)
    passed = len(CHECKS) - exceptions - failures
    print(
        f"CIS checks on {', '.join(machines)}: {passed} passed, {exceptions} documented exceptions, {failures} failed"
    )
    return 1 if failures else 0


def unreported(machines: Mapping[str, Facts], expected: Collection[str]) -> list[str]:
    """Return the names of the machines whose settings report is missing or incomplete.

    A control plane node's report is incomplete without the kubelet's settings.
    """
    if not machines and not expected:
        return ["any machine"]
    missing = [name for name, facts in machines.items() if facts["role"] == Role.MASTER and not facts["kubelet"]]
    return sorted({*missing, *(name for name in expected if name not in machines)})


def is_complete(machines: Mapping[str, Facts], expected: Collection[str]) -> bool:
    """Return whether every expected machine has reported all of its settings.

    A report is incomplete if kube-proxy has just started and does not expose its configuration yet.
    """
    starting = (facts["flags"].get("kube-proxy") is not None and not facts["kube-proxy"] for facts in machines.values())
    return not unreported(machines, expected) and not any(starting)


def read_reports(storage: ClusterStorage) -> Mapping[str, Facts]:
    keys = Keys(storage.uid)
    entries = storage.store.list(keys.all_settings)
    newest = max((entry.modified for entry in entries), default=0.0)
    return {
        entry.key.removeprefix(keys.all_settings).removesuffix(".json"): json.loads(storage.store.get(entry.key)[0])
        for entry in entries
        if newest - entry.modified < STALE_SECONDS
    }


def describe_failures(check: Check, machines: Mapping[str, Facts]) -> str:
    """Return the reasons why a CIS check fails, one per machine. Return "" if the check passes everywhere."""
    if check.rule is None:
        return ""
    results = {name: check.rule.violation(facts) for name, facts in machines.items() if check.applies_to(facts)}
    return "; ".join(f"{name}: {result}" for name, result in results.items() if result)
