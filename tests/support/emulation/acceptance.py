"""Runs `kube-ha acceptance-test` on an emulated cloud without machines, with a first check that fails."""

import json
import os
from contextlib import contextmanager
from unittest.mock import patch

from kube_ha.cli.acceptance.lifecycle import Checks, Lifecycle
from tests.emulation.providers.aws.connection import ENDPOINT_VARIABLE
from tests.emulation.runs.engine import Engine
from tests.emulation.runs.scenes import scene
from tests.support.emulation.previewing import project

NAME = "acceptance-123abc"
"""Name of the stack's copy."""


@contextmanager
def account(folder, stack):
    """Yield the engine of a stack that is not deployed, and its emulated cloud."""
    source = project(folder, stack)
    with scene(source, source.settings) as cloud:
        variables = dict.fromkeys(("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"), "emulated")
        variables |= {
            "AWS_ENDPOINT_URL": cloud.environment.get(ENDPOINT_VARIABLE, ""),
            "AWS_EC2_METADATA_DISABLED": "true",
        }
        engine = Engine(source, {**cloud.environment, **variables})
        with (
            patch.dict(os.environ, engine.env, clear=True),
            patch("kube_ha.toolchain.environment.state", lambda *_: source.folder / ".state"),
        ):
            yield engine, cloud


def stacks(source):
    """Return the names of the project's stack files, and of the stacks in its backend."""
    files = sorted(path.name for path in source.file.parent.iterdir())
    return files, [entry["name"] for entry in json.loads(source.read("stack", "ls", "--json"))]


def failing_with(action):
    """Return a factory for a lifecycle that calls `action` with the engine once the stack exists."""

    def lifecycle(engine):
        checks = Checks()
        checks.after_create = lambda: action(engine)
        return Lifecycle(engine, checks)

    return lifecycle
