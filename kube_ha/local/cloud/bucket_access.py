"""Access rules for the machines of a local stack to the stack's bucket. They follow the IAM policies on AWS."""

import re
from typing import Final, Literal

from kube_ha.local.cloud.specs import BALANCER, WORKER
from kube_ha.node import program
from kube_ha.node.kubernetes import host_configuration

Action = Literal["list", "read", "write", "delete"]

CLUSTER: Final = "clusters/[^/]+"
WORKER_PROGRAM: Final = re.compile(f"{program.WORKER_INDEX}|{program.key_of('[0-9a-f]{64}')}")


def is_allowed(role: str, machine: str, action: Action, key: str) -> bool:
    if role == WORKER:
        return action == "read" and (key.startswith(host_configuration.PREFIX) or bool(WORKER_PROGRAM.fullmatch(key)))
    if role == BALANCER:
        return is_balancer_allowed(machine, action, key)
    # Only the deployer writes the machines' programs and configuration.
    return action in ("list", "read") or not key.startswith(("agent/", "artifacts/"))


def is_balancer_allowed(machine: str, action: Action, key: str) -> bool:
    """Return whether the load balancer `machine` may perform `action` on a bucket object.

    A load balancer may read its boot files, and use the files that coordinate rolling updates and the updates of
    its agent. `key` is the object's key. For the `list` action, it is the prefix to list.
    """
    allowed = {
        "list": rf"{CLUSTER}/machines/",
        "read": rf"(agent|artifacts)/(?!configuration/).+|{CLUSTER}/(record|lock|(machines|configuration)/[^/]+)\.json",
        "write": rf"{CLUSTER}/(lock|machines/{re.escape(machine)}|configuration/[^/]+)\.json",
        # The agent deletes the records of machines that were removed from the stack.
        "delete": rf"{CLUSTER}/(machines|healed)/[^/]+\.json",
    }
    return re.fullmatch(allowed[action], key) is not None
