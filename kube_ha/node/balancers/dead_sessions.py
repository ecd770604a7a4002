"""HAProxy's connections to a server that is down end, once another server can take them over, and not again and again.

HAProxy's own `on-marked-down shutdown-sessions` has three faults. It ends those that are still being made as well, a
moment before they would have been sent to another server. If all servers are too busy to answer checks, it ends all
connections, whose clients then come anew, all at once. And it ends them each time that a busy server is late: an API
server that lost its connections to etcd reads everything again, which makes the next check late. With 800 small
CustomResourceDefinitions a cluster never came out of that.
"""

from typing import Final

from kube_ha.node.health import FRONT

SCRIPT: Final = "/etc/kube-ha/dead-sessions.lua"
"""On the machine; HAProxy's `lua-load` takes files alone."""

UNASKED: Final = "-unasked"
"""Ends the name of a server's second entry, which no check looks after."""

POLL_MILLISECONDS: Final = 50
"""HAProxy 2.6 tells a script of no event, so it looks. 0.4 % of a core while all servers are up (measured)."""

RETURN_MILLISECONDS: Final = 2 * FRONT.downinter
"""When the first of several busy servers is back, the others have as long to answer a check."""

FINISH_MILLISECONDS: Final = 1000
"""How much longer connections last to an API server that is down and still takes connections. One that leaves on
purpose answers the requests that it has, and one that was late for three checks keeps its watches."""

PATIENCE_SECONDS: Final = 10
"""After a server's connections were ended they are left alone for so long, then for twice as long, and so on. Whoever
is dead has none that matter by then; whoever is busy gets the time to become well."""

MOST_PATIENCE_SECONDS: Final = 640


def render(backend: str, *, connecting: int = FRONT.timeout_connect, finishing: int = FINISH_MILLISECONDS) -> str:
    """The script, for the servers of `backend`; by default a load balancer's.

    Args:
        backend: its name.
        connecting: milliseconds that it may take to send a connection on that a server does not take.
        finishing: milliseconds more for a server whose check fails above TCP, unless its agent says that it is down.
    """
    return f"""\
local down, ended, patience = {{}}, {{}}, {{}}

-- Whether the connections to a server that is down end now: those that are still being made come a moment later.
local function ends(name, now)
  local since = now - (ended[name] or -math.huge)
  if since <= 1 then return true end
  local wait = patience[name] or 0
  if since < wait then return false end
  patience[name] = since < 4 * wait and math.min(2 * wait, {MOST_PATIENCE_SECONDS}) or {PATIENCE_SECONDS}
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
        servers[name .. "{UNASKED}"]:shut_sess()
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
