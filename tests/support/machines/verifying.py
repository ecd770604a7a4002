"""Run `kube-ha verify` and `kube-ha status` on a stack, and break the pod network of its machines."""

import json
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from tests.support.machines.stack import Stack, eventually

DROP_FORWARDING = (
    "add table inet site; add chain inet site forward { type filter hook forward priority 0; policy drop; }"
)


def read_json(stack: Stack, *words: str) -> tuple[int, dict[str, Any]]:
    """Return a command's exit status, and its standard output as JSON."""
    command = f'bin/kube-ha {" ".join(words)} --json --stack {stack.name} 2>errors.txt; echo "status $?"'
    document, _, status = stack.run("sh", "-c", command, timeout=900).output.rpartition("status ")
    assert document, (stack.clone / "errors.txt").read_text()
    return int(status), json.loads(document)


def outcomes(stack: Stack, *options: str) -> dict[str, set[tuple[str, str]]]:
    """Run `kube-ha verify`. Return the checks and nodes that have each outcome."""
    status, report = read_json(stack, "verify", *options)
    print(f"verify took {report['seconds']} s on {len(report['tested_nodes'])} nodes")
    found: dict[str, set[tuple[str, str]]] = {
        "passed": set(),
        "failed": set(),
        "not applicable": set(),
        "not run": set(),
    }
    for result in report["results"]:
        found[result["outcome"]].add((result["check"], result["node"]))
        if result["outcome"] != "passed":
            print(result)
    assert (status, report["left_behind"]) == (int(bool(found["failed"])), [])
    return found


def everything(stack: Stack) -> set[str]:
    """Return the names of the objects that the checks could leave behind."""
    kinds = "namespaces,persistentvolumes,services,deployments"
    return set(stack.kubectl("get", kinds, "--all-namespaces", "--output=name").split())


@contextmanager
def firewall(stack: Stack, machine: str, rules: str) -> Iterator[None]:
    """Add nftables rules in the table `inet site` of one of the stack's machines."""
    stack.injector.run(machine, "nft", rules)
    try:
        yield
    finally:
        stack.injector.run(machine, "nft", "delete table inet site")


def wait_for_cause(stack, text):
    eventually(lambda: text in str(read_json(stack, "status")[1]["causes"]), lambda: read_json(stack, "status"), 180)
