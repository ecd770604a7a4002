"""A fake clock for the Lua script that HAProxy runs to end connections to dead servers."""

from pathlib import Path

from tests.support.agent.processes import eventually

PRELUDE = """\
local elapsed, real = 0, core
local function allowed()
  local file = io.open("{allowed}")
  local milliseconds = file:read("n") or 0
  file:close()
  return milliseconds
end
local core = setmetatable({{}}, {{__index = real}})
function core.now() return {{sec = elapsed // 1000}} end
function core.msleep(milliseconds)
  while elapsed + milliseconds > allowed() do
    local file = io.open("{elapsed}", "w")
    file:write(elapsed)
    file:close()
    real.msleep(10)
  end
  elapsed = elapsed + milliseconds
end
"""


class ScriptClock:
    """Time passes for the script only when the test calls `advance`. HAProxy's health checks keep running."""

    def __init__(self, folder: Path) -> None:
        self._script = folder / "dead-sessions.lua"
        self._allowed, self._elapsed = folder / "clock-allowed", folder / "clock-elapsed"
        self._now = 0
        self._allowed.write_text("0")
        self._elapsed.write_text("")

    def install(self) -> None:
        """Put the clock into the script. Call this before HAProxy starts."""
        prelude = PRELUDE.format(allowed=self._allowed, elapsed=self._elapsed)
        self._script.write_text(prelude + self._script.read_text())

    def advance(self, milliseconds: int) -> None:
        """Run the script for this long. The time must be a multiple of the script's polling interval."""
        self._now += milliseconds
        self._allowed.write_text(str(self._now))
        eventually(lambda: self._elapsed.read_text() == str(self._now), f"the script has run for {self._now} ms")
