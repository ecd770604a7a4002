"""HAProxy Lua script that closes connections to a failed server, with back-off and only if another server is up.

HAProxy's `on-marked-down shutdown-sessions` has three problems:

- It also closes connections that are still being established, just before they would be retried on another server.
- If all servers are too busy to pass their checks, it closes all connections, and all clients reconnect at once.
- It closes connections each time a busy server responds late. An API server that loses its etcd connections reads
  everything again, which delays the next check. A cluster with 800 small CustomResourceDefinitions does not recover
  from this loop.

Before it closes the connections of a server whose checks time out, the script therefore asks the local agent whether
the server still responds (`activity.py`).
"""

import json
from typing import Final

from kube_ha.node.balancers import activity
from kube_ha.node.base import scripts
from kube_ha.node.base.timeouts import AGENT_PORT, FRONT

SCRIPT: Final = "/etc/kube-ha/dead-sessions.lua"
"""Path of the Lua script that closes connections to failed servers. HAProxy's `lua-load` accepts only files."""

UNCHECKED_SUFFIX: Final = "-unasked"
"""Suffix for the name of a server's second entry in the HAProxy configuration. That entry has no health check, and is
used only when all servers fail their checks.
"""

POLL_MILLISECONDS: Final = 50
"""Interval at which the Lua script polls the servers' status, because HAProxy 2.6 has no events for scripts. Polling
uses 0.4% of a core if all servers are up.
"""

RETURN_MILLISECONDS: Final = 2 * FRONT.downinter
"""Grace period after an outage of all backend servers, during which HAProxy closes no connections. It starts when the
first server recovers. The other servers get this time to pass their health checks too.
"""

FINISH_MILLISECONDS: Final = 1000
"""Extra delay before closing connections to an API server that fails its health check but still accepts connections.

A server that is shutting down can then finish its requests. A server that was only briefly slow (three late checks)
keeps its watches.
"""

BACKOFF_SECONDS: Final = 10
"""Initial back-off before HAProxy closes the connections to the same unhealthy server again. The back-off doubles each
time, which lets an overloaded server recover. It does not grow for a dead server, which has no connections left.
"""

MAX_BACKOFF_SECONDS: Final = 640

BUSY_MILLISECONDS: Final = 2000
"""Time for which a server counts as busy after it was seen sending data."""
MAX_BUSY_MILLISECONDS: Final = 120_000
"""Time after which even a busy server loses its connections, if another server has been up all along."""
SLOW_ETCD_MILLISECONDS: Final = 5000
"""Extra delay for an API server that answers its health check, but waits for etcd."""


def render(
    backend: str,
    *,
    connecting: int = FRONT.timeout_connect,
    finishing: int = FINISH_MILLISECONDS,
    agent_port: int = AGENT_PORT,
) -> str:
    """Render the HAProxy Lua script that closes connections to failed servers. The defaults suit a load balancer.

    Args:
        backend: Name of the HAProxy backend.
        connecting: Delay in milliseconds, so that connection attempts can first be retried on another server.
        finishing: Extra delay in milliseconds for a server that fails its check but still accepts TCP connections.
            It does not apply if HAProxy's `agent-check` reports the server as down.
        agent_port: Port of the agent on this machine.
    """
    slow_etcd = SLOW_ETCD_MILLISECONDS if finishing else 0
    constants = {
        "MAX_BUSY_MILLISECONDS": MAX_BUSY_MILLISECONDS,
        "AGENT_PORT": agent_port,
        "ACTIVITY_PATH": activity.PATH,
        "BUSY_MILLISECONDS": BUSY_MILLISECONDS,
        "MAX_BACKOFF_SECONDS": MAX_BACKOFF_SECONDS,
        "BACKOFF_SECONDS": BACKOFF_SECONDS,
        "RETURN_MILLISECONDS": RETURN_MILLISECONDS,
        "POLL_MILLISECONDS": POLL_MILLISECONDS,
        "FINISHING": finishing,
        "SLOW_ETCD": slow_etcd,
        "UNCHECKED_SUFFIX": UNCHECKED_SUFFIX,
        "CONNECTING": connecting,
        "BACKEND": backend,
    }
    header = "".join(f"local {name} = {json.dumps(value)}\n" for name, value in constants.items())
    return header + scripts.beside(__file__, ".lua")
