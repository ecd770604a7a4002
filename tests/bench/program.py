"""Compare `pulumi preview` of a stack with a baseline program that has the same number of resources."""

import json
import subprocess
import sys
import tempfile
import time
from collections.abc import Mapping
from pathlib import Path

from kube_ha.cli.base.engine import Engine

BASELINE_SOURCE = """
import pulumi

for number in range({resources}):
    pulumi.ComponentResource("bench:index:Bare", f"bare-{{number}}")
"""
PROJECT = "name: bare\nruntime: {{name: python, options: {{virtualenv: {virtualenv}}}}}\n"


def measure(engine: Engine, runs: int) -> tuple[int, list[float], list[float]]:
    """Time `pulumi preview` of the stack and of a minimal baseline program with the same number of resources.

    Return the number of resources, the stack's durations and the baseline's durations, in seconds.
    """
    engine.select()
    arguments = [engine.pulumi, "preview", "--json", "--stack", engine.stack, "--non-interactive"]
    preview, _ = run_timed(arguments, engine.repository, engine.env)
    # Count resources from the summary, because the steps omit unchanged resources.
    resources = sum(json.loads(preview)["changeSummary"].values())
    durations = [run_timed(arguments, engine.repository, engine.env)[1] for _ in range(runs)]
    with tempfile.TemporaryDirectory() as folder:
        return resources, durations, measure_baseline(Path(folder), engine, resources, runs)


def measure_baseline(folder: Path, engine: Engine, resources: int, runs: int) -> list[float]:
    """Return the preview durations in seconds of a program that only registers resources."""
    (folder / "Pulumi.yaml").write_text(PROJECT.format(virtualenv=sys.prefix))
    (folder / "__main__.py").write_text(BASELINE_SOURCE.format(resources=resources - 1))
    (folder / "state").mkdir()
    env = {**engine.env, "PULUMI_BACKEND_URL": f"file://{folder}/state", "PULUMI_CONFIG_PASSPHRASE": "bench"}
    run_timed([engine.pulumi, "stack", "init", "bench", "--non-interactive"], folder, env)
    return [run_timed([engine.pulumi, "preview", "--json", "--non-interactive"], folder, env)[1] for _ in range(runs)]


def run_timed(command: list[str], cwd: Path, env: Mapping[str, str]) -> tuple[str, float]:
    started = time.monotonic()
    result = subprocess.run(command, cwd=cwd, env=env, stdout=subprocess.PIPE, text=True, check=True)
    return result.stdout, time.monotonic() - started
