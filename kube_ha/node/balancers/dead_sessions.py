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

from typing import Final

from kube_ha.node.balancers import activity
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
    return f"""\
local down, ended, patience, busy = {{}}, {{}}, {{}}, {{}}

-- Whether a server still sends data. An agent that answers late shows that this whole machine is busy.
local function is_busy(name, server)
  if down[name] > {MAX_BUSY_MILLISECONDS} then return false end
  if down[name] < (busy[name] or 0) then return true end
  local agent = core.tcp()
  agent:settimeout(3)
  local sending = agent:connect("127.0.0.1", {agent_port})
    and agent:send("GET {activity.PATH}" .. server:get_addr() .. " HTTP/1.0\\r\\n\\r\\n")
    and (agent:receive("*l") or " 200 "):find(" 200 ")
  agent:close()
  -- The server may have passed a check in the meantime.
  sending = sending or server:get_stats().check_status:find("OK")
  busy[name] = sending and down[name] + {BUSY_MILLISECONDS} or nil
  return sending
end

-- Whether the connections to a server that is down end now: those that are still being made come a moment later.
local function ends(name, now)
  local since = now - (ended[name] or -math.huge)
  if since <= 1 then return true end
  local wait = patience[name] or 0
  if since < wait then return false end
  patience[name] = since < 4 * wait and math.min(2 * wait, {MAX_BACKOFF_SECONDS}) or {BACKOFF_SECONDS}
  ended[name] = now
  return true
end

local function look(servers, active)
  for name, server in pairs(servers) do
    local stats = server:get_stats()
    local status = stats.status
    if active == 0 then
      down[name], busy[name] = -{RETURN_MILLISECONDS}, nil
    elseif status:find("^DOWN") and not status:find("/") then -- "DOWN 1/2" has answered again
      down[name] = (down[name] or 0) + {POLL_MILLISECONDS}
      local check = not status:find("agent") and stats.check_status or ""
      local wait = (check:find("L[67]") and {finishing} or 0) + (check:find("L7RSP") and {slow_etcd} or 0)
      local clients = stats.scur + servers[name .. "{UNCHECKED_SUFFIX}"]:get_stats().scur
      local due = clients > 0 and down[name] > {connecting} + wait
      local late = check:find("L[67]TOUT")
      if due and not (late and is_busy(name, server)) and ends(name, core.now().sec) then
        server:shut_sess()
        servers[name .. "{UNCHECKED_SUFFIX}"]:shut_sess()
      end
    else
      down[name], busy[name] = 0, nil
    end
  end
end

core.register_task(function()
  local backend, most = core.backends["{backend}"], 0
  while true do
    local active = backend:get_stats().act
    most = math.max(most, active)
    if active < most then
      look(backend.servers, active)
    else
      down, busy = {{}}, {{}}
    end
    core.msleep({POLL_MILLISECONDS})
  end
end)
"""
