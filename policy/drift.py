"""Detect configuration drift: `kube-ha drift`, or `python -m kube_ha.policy.drift STACK`.

The command reads the real resources, lists the changes made outside Pulumi, and runs the policy pack on the result. It
changes neither the resources nor the state. The exit status is 0 if there is no drift and no violation, 1 if there is
either, and 2 if the resources cannot be read.
"""

import json
import os
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

from kube_ha.places import find_project
from kube_ha.policy.differences import differences, real_state, steps
from kube_ha.toolchain import interruption

REPOSITORY = find_project()


def main(stack: str, folder: Path = REPOSITORY) -> int:
    print(f"stack {stack}: reading the real resources …", file=sys.stderr, flush=True)
    try:
        events = run_pulumi(folder, "refresh", "--preview-only", "--json", "--stack", stack)
        exported = run_pulumi(folder, "stack", "export", "--stack", stack)
    except subprocess.CalledProcessError as error:
        print(f"stack {stack}: cannot read the resources:\n{error.stdout}{error.stderr}", file=sys.stderr)
        return 2
    except FileNotFoundError:
        print('pulumi is not on PATH. Use `kube-ha drift`, or run eval "$(kube-ha env)" first', file=sys.stderr)
        return 2
    changed_steps = steps(json.loads(line) for line in events.splitlines() if line.startswith("{"))
    state = json.loads(exported)
    changes = differences(changed_steps, state["deployment"].get("resources", ()))
    print(f"stack {stack}: {len(changes) or 'no'} change{'s' * (len(changes) != 1)} made outside Pulumi", flush=True)
    for difference in changes:
        print(f"  {difference}", flush=True)
    if changes:
        print(f"To revert the changes, run `pulumi up --refresh --stack {stack}`.", flush=True)
    compliant = analyze_state(folder, real_state(state, changed_steps))
    return int(bool(changes) or not compliant)


def run_pulumi(folder: Path, *arguments: str) -> str:
    """Run a pulumi command and return its output. A preview prints one JSON event per line."""
    environment = {**os.environ, "PULUMI_ENABLE_STREAMING_JSON_PREVIEW": "true"}
    command = ["pulumi", "--non-interactive", *arguments]
    return subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True, check=True).stdout


def analyze_state(folder: Path, state: dict[str, Any]) -> bool:
    """Run the policy pack on a state and print the result. Return whether all mandatory rules pass."""
    with tempfile.TemporaryDirectory() as scratch:
        path = Path(scratch) / "state.json"
        path.touch(mode=0o600)
        path.write_text(json.dumps(state))
        command = ["pulumi", "--non-interactive", "policy", "analyze", "--policy-pack", str(REPOSITORY / "policy")]
        result = subprocess.run([*command, "--file", str(path)], cwd=folder, check=False)
    return result.returncode == 0


if __name__ == "__main__":
    interruption.install_interrupt_hook()
    if len(sys.argv) != 2:
        sys.exit("usage: python -m kube_ha.policy.drift STACK")
    sys.exit(main(sys.argv[1]))
