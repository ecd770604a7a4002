"""Start a case of `tests/emulation/runs/plain_pulumi.py`, which needs namespaces of its own."""

import re
import subprocess
import sys

from tests.emulation.runs.project import REPOSITORY


def run_case(stack, case, folder):
    """Return the title of each step, and whether its `pulumi` command succeeded."""
    options = [f"--stack={stack}", "--boot", f"--plain={case}", f"--report={folder / 'page.html'}"]
    command = [sys.executable, "-m", "tests.emulation.runs", "run", *options]
    lines = []
    with subprocess.Popen(command, cwd=REPOSITORY, stdout=subprocess.PIPE, text=True) as process:
        for line in process.stdout:
            print(line, end="", flush=True)
            lines.append(line)
    assert process.returncode == 0
    steps = re.findall(r"^(\S.*?)  .*?exit status (\d+)", "".join(lines), re.MULTILINE)
    return [(title, status == "0") for title, status in steps]
