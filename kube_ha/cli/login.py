"""Finds a cloud stack where plain `pulumi` finds it: in the backend of `pulumi login`.

Otherwise `make up` after `pulumi up` would make a second cluster, and `make down` would find none.
"""

import json
import os
from collections.abc import Mapping
from pathlib import Path
from typing import Final

from kube_ha.toolchain import desk, environment

BACKEND: Final = "PULUMI_BACKEND_URL"
CREDENTIALS: Final = "PULUMI_CREDENTIALS_PATH"
"""Pulumi's folder with the login and its token; without it, PULUMI_HOME, which these commands have their own of."""


def environ_of(stack: str, repository: Path = environment.REPOSITORY) -> dict[str, str]:
    """The environment of a stack's commands."""
    found = {} if desk.is_local(stack) else variables(stack, repository, os.environ)
    return {**os.environ, **environment.variables(mocks=desk.allows_substitutes(stack)), **found}


def variables(stack: str, repository: Path, environ: Mapping[str, str]) -> dict[str, str]:
    """The variables for that backend. Empty without a login, or for a stack in the clone's own state."""
    folder = Path(environ.get(CREDENTIALS) or environ.get("PULUMI_HOME") or Path.home() / ".pulumi")
    if url := environ.get(BACKEND):
        return {CREDENTIALS: str(folder)} if url.startswith("http") else {}
    if any((environment.state(repository) / ".pulumi/stacks").glob(f"**/{stack}.json")):
        return {}
    try:
        url = json.loads((folder / "credentials.json").read_bytes())["current"]
    except (OSError, ValueError, KeyError):
        return {}
    return {BACKEND: url, CREDENTIALS: str(folder)} if url else {}
