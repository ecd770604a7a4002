"""HAProxy Lua script that closes connections to a failed server, with back-off and only if another server is up.

HAProxy's `on-marked-down shutdown-sessions` has three problems:

- It also closes connections that are still being established, just before they would be retried on another server.
- If all servers are too busy to pass their checks, it closes all connections, and all clients reconnect at once.
- It closes connections each time a busy server responds late. An API server that loses its etcd connections reads
  everything again, which delays the next check. A cluster with 800 small CustomResourceDefinitions does not recover
  from this loop.
"""

from typing import Final

from kube_ha.node.health import FRONT

SCRIPT: Final = "/etc/kube-ha/dead-sessions.lua"
"""Path of the script on the machine. HAProxy's `lua-load` accepts only files."""

UNCHECKED_SUFFIX: Final = "-unasked"
"""Name suffix of each server's backup entry, which has no health check."""

POLL_MILLISECONDS: Final = 50
"""Polling interval, as HAProxy 2.6 has no events for scripts. Polling uses 0.4% of a core if all servers are up."""

RETURN_MILLISECONDS: Final = 2 * FRONT.downinter
"""Time that the other servers get to pass a check after the first of several busy servers recovers."""

FINISH_MILLISECONDS: Final = 1000
"""Extra time before closing connections to an API server that is down but still accepts connections.

A server that is shutting down can finish its requests, and a server that was late for three checks keeps its watches.
"""

BACKOFF_SECONDS: Final = 10
"""Initial back-off after closing a server's connections, doubled each time.

A dead server has no connections left by then, and a busy server gets time to recover.
"""

MAX_BACKOFF_SECONDS: Final = 640


def render(backend: str, *, connecting: int = FRONT.timeout_connect, finishing: int = FINISH_MILLISECONDS) -> str:
    """Render the script. The defaults are for a load balancer.

    Args:
        backend: Name of the HAProxy backend.
        connecting: Milliseconds to allow for a failed connection attempt to be retried on another server.
        finishing: Extra milliseconds for a server whose check fails above TCP, unless its agent reports it down.
    """
    return f"""\
local down, ended, patience = {{}}, {{}}, {{}}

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
      down[name] = -{RETURN_MILLISECONDS}
    elseif status:find("^DOWN") and not status:find("/") then -- "DOWN 1/2" has answered again
      down[name] = (down[name] or 0) + {POLL_MILLISECONDS}
      local alive = not status:find("agent") and (stats.check_status or ""):find("L[67]")
      if down[name] > {connecting} + (alive and {finishing} or 0) and ends(name, core.now().sec) then
        server:shut_sess()
        servers[name .. "{UNCHECKED_SUFFIX}"]:shut_sess()
      end
    else
      down[name] = 0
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
      down = {{}}
    end
    core.msleep({POLL_MILLISECONDS})
  end
end)
"""
