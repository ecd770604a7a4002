"""Access rules for the kube-ha agent on a load balancer machine to the stack's bucket.

The agent may read its boot files. It may also use the files that coordinate rolling updates
(`node/agent/health/rolling.py`).
"""

import re
from typing import Final, Literal

Action = Literal["list", "read", "write", "delete"]

CLUSTER: Final = "clusters/[^/]+"


def is_balancer_allowed(machine: str, action: Action, key: str) -> bool:
    """Return whether the load balancer `machine` may perform `action` on a bucket object.

    `key` is the object's key. For the `list` action, it is the prefix to list.
    """
    allowed = {
        "list": rf"{CLUSTER}/machines/",
        "read": rf"(agent|artifacts)/.+|{CLUSTER}/(record|lock|machines/[^/]+)\.json",
        "write": rf"{CLUSTER}/(lock|machines/{re.escape(machine)})\.json",
        # The agent deletes the records of machines that were removed from the stack.
        "delete": rf"{CLUSTER}/(machines|healed)/[^/]+\.json",
    }
    return re.fullmatch(allowed[action], key) is not None
