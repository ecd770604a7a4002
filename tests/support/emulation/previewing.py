"""Previews a stack with the real engine on mock providers, without a cloud account."""

import os
import subprocess
from collections.abc import Mapping
from pathlib import Path

import pytest

from kube_ha.toolchain.cache import MissingToolError, binary
from tests.emulation.runs.project import Project


def project(folder: Path, stack: str) -> Project:
    """Return the stack's project, or skip the test if Pulumi is not installed."""
    try:
        binary("pulumi")
    except MissingToolError as error:
        pytest.skip(str(error))
    return Project(folder / "project", stack)


def preview(project: Project, given: Mapping[str, str], *options: str) -> subprocess.CompletedProcess[str]:
    """Create the stack and run `pulumi preview`."""
    env = {**os.environ, **given}
    pulumi = [str(binary("pulumi")), "--non-interactive", "--cwd", str(project.folder)]
    subprocess.run([*pulumi, "stack", "init", project.stack], env=env, check=True, capture_output=True)
    command = [*pulumi, "preview", "--stack", project.stack, *options]
    return subprocess.run(command, env=env, capture_output=True, text=True, check=False)
