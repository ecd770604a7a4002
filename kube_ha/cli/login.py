"""Makes kube-ha store a cloud stack's state in the Pulumi backend that the user chose with `pulumi login`.

If kube-ha and plain `pulumi` used different backends, `kube-ha up` after `pulumi up` would create a second cluster, and
`kube-ha down` would not find the first one.
"""

import json
import os
from collections.abc import Mapping
from pathlib import Path
from typing import Final

from kube_ha.toolchain import environment, workstation

BACKEND: Final = "PULUMI_BACKEND_URL"
CREDENTIALS: Final = "PULUMI_CREDENTIALS_PATH"
"""Environment variable that names the folder with Pulumi's login credentials.

Pulumi uses PULUMI_HOME by default, but kube-ha points PULUMI_HOME to another folder.
"""


def environ_of(stack: str, repository: Path = environment.REPOSITORY) -> dict[str, str]:
    backend = {} if workstation.is_local(stack) else backend_variables(stack, repository, os.environ)
    return {**os.environ, **environment.variables(mocks=workstation.allows_substitutes(stack)), **backend}


def backend_variables(stack: str, repository: Path, environ: Mapping[str, str]) -> dict[str, str]:
    """Return the environment variables that select the backend of the user's `pulumi login`.

    The result is empty if the user is not logged in. It is also empty if the stack already exists in kube-ha's own file
    backend, the `.state` folder.
    """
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
