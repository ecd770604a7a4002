-- Close HAProxy's connections to failed servers. dead_sessions.py defines the constants in capitals.
local down, ended, patience, busy = {}, {}, {}, {}

-- Whether a server still sends data. An agent that answers late shows that this whole machine is busy.
local function is_busy(name, server)
  if down[name] > MAX_BUSY_MILLISECONDS then return false end
  if down[name] < (busy[name] or 0) then return true end
  local agent = core.tcp()
  agent:settimeout(3)
  local sending = agent:connect("127.0.0.1", AGENT_PORT)
    and agent:send("GET " .. ACTIVITY_PATH .. server:get_addr() .. " HTTP/1.0\r\n\r\n")
    and (agent:receive("*l") or " 200 "):find(" 200 ")
  agent:close()
  -- The server may have passed a check in the meantime.
  sending = sending or server:get_stats().check_status:find("OK")
  busy[name] = sending and down[name] + BUSY_MILLISECONDS or nil
  return sending
end

-- Whether the connections to a server that is down end now: those that are still being made come a moment later.
local function ends(name, now)
  local since = now - (ended[name] or -math.huge)
  if since <= 1 then return true end
  local wait = patience[name] or 0
  if since < wait then return false end
  patience[name] = since < 4 * wait and math.min(2 * wait, MAX_BACKOFF_SECONDS) or BACKOFF_SECONDS
  ended[name] = now
  return true
end

local function look(servers, active)
  for name, server in pairs(servers) do
    local stats = server:get_stats()
    local status = stats.status
    if active == 0 then
      down[name], busy[name] = -RETURN_MILLISECONDS, nil
    elseif status:find("^DOWN") and not status:find("/") then -- "DOWN 1/2" has answered again
      down[name] = (down[name] or 0) + POLL_MILLISECONDS
      local check = not status:find("agent") and stats.check_status or ""
      local wait = (check:find("L[67]") and FINISHING or 0) + (check:find("L7RSP") and SLOW_ETCD or 0)
      local clients = stats.scur + servers[name .. UNCHECKED_SUFFIX]:get_stats().scur
      local due = clients > 0 and down[name] > CONNECTING + wait
      local late = check:find("L[67]TOUT")
      if due and not (late and is_busy(name, server)) and ends(name, core.now().sec) then
        server:shut_sess()
        servers[name .. UNCHECKED_SUFFIX]:shut_sess()
      end
    else
      down[name], busy[name] = 0, nil
    end
  end
end

core.register_task(function()
  local backend, most = core.backends[BACKEND], 0
  while true do
    local active = backend:get_stats().act
    most = math.max(most, active)
    if active < most then
      look(backend.servers, active)
    else
      down, busy = {}, {}
    end
    core.msleep(POLL_MILLISECONDS)
  end
end)
