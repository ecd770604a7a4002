"""Change kube-ha's own code in a clone, as a new release would, and observe which programs machines run."""

import secrets
from contextlib import contextmanager

from kube_ha.node.program import installed

SHARED = "base/defaults.py"
AGENT, WORKER = "agent/__main__.py", "workers/__main__.py"
OBSERVE = f"basename $(readlink /{installed.RUNNING}); basename $(readlink /{installed.WORKING})"
# Each service must run the same program as the agent, so it must be younger than the link.
STALE_SERVICES = f"""
for unit in {" ".join(installed.SERVICES)}; do
  pid=$(systemctl show --property=MainPID --value $unit)
  [ "$pid" != 0 ] || continue
  [ $(($(date +%s) - $(ps -o etimes= -p $pid) + 2)) -ge $(stat -c %Y /{installed.RUNNING}) ] || echo $unit
done
"""


def change(clone, file=SHARED):
    """Make a harmless change that comments and formatting do not hide."""
    with (clone / "kube_ha/node" / file).open("a") as source:
        source.write(f"BUILD = {secrets.token_hex(8)!r}\n")


@contextmanager
def broken(clone, file, old, new):
    path = clone / "kube_ha/node" / file
    before = path.read_text()
    assert before.count(old) == 1
    path.write_text(before.replace(old, new))
    try:
        yield
    finally:
        path.write_text(before)


def crashing(clone, file):
    return broken(
        clone, file, 'if __name__ == "__main__":\n', 'if __name__ == "__main__":\n    raise OSError("a bad build")\n'
    )


def program_of(shell):
    """Return the program that works on a machine, or None during a trial. `shell` runs a script on that machine."""
    running, working = shell(OBSERVE).split()
    return running if running == working else None
