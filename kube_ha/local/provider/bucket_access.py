"""Rules for which bucket objects the kube-ha agent on a load balancer machine may access.

The agent may read its boot files, and use the objects that coordinate rolling updates (`node/agent/health/rolling.py`).
"""

import re
from typing import Final, Literal

Action = Literal["list", "read", "write", "delete"]

CLUSTER: Final = "clusters/[^/]+"


def is_balancer_allowed(machine: str, action: Action, key: str) -> bool:
    """Return whether the load balancer `machine` may perform `action` on `key`. For `list`, the key is the prefix."""
    allowed = {
        "list": rf"{CLUSTER}/machines/",
        "read": rf"(agent|artifacts)/.+|{CLUSTER}/(record|lock|machines/[^/]+)\.json",
        "write": rf"{CLUSTER}/(lock|machines/{re.escape(machine)})\.json",
        # The agent deletes the records of machines that were removed from the stack.
        "delete": rf"{CLUSTER}/(machines|healed)/[^/]+\.json",
    }
    return re.fullmatch(allowed[action], key) is not None
