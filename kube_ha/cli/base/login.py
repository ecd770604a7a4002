"""Makes kube-ha store a cloud stack's state in the Pulumi backend that plain `pulumi` would use.

If kube-ha and plain `pulumi` used different backends, `kube-ha up` after `pulumi up` would create a second cluster, and
`kube-ha down` would not find the first one.
"""

import json
import os
from collections.abc import Mapping
from pathlib import Path
from typing import Final

import yaml

from kube_ha.places import FILE
from kube_ha.toolchain import environment, workstation

BACKEND: Final = "PULUMI_BACKEND_URL"
PULUMI_CLOUD: Final = "https://api.pulumi.com"
CREDENTIALS: Final = "PULUMI_CREDENTIALS_PATH"
"""Environment variable that names the folder with Pulumi's login credentials.

Pulumi uses PULUMI_HOME by default, but kube-ha points PULUMI_HOME to another folder.
"""
SET_BY_ENV: Final = "KUBE_HA_ENV_BACKEND"
"""Environment variable in which `kube-ha env` repeats the backend that it has set, so that it is not taken for the
user's own choice.
"""


def environ_of(stack: str, repository: Path = environment.REPOSITORY) -> dict[str, str]:
    backend = {} if workstation.is_local(stack) else backend_variables(stack, repository, os.environ)
    return {**os.environ, **environment.variables(mocks=workstation.allows_substitutes(stack)), **backend}


def backend_variables(stack: str, repository: Path, environ: Mapping[str, str]) -> dict[str, str]:
    """Return the environment variables that select the user's backend.

    The order is Pulumi's: PULUMI_BACKEND_URL, Pulumi.yaml, the last `pulumi login`, then PULUMI_ACCESS_TOKEN.
    The result is empty if none of them is set. It is also empty if the stack already exists in kube-ha's own file
    backend, the `.state` folder. A PULUMI_BACKEND_URL from `kube-ha env` does not count.
    """
    folder = credentials_folder(environ)
    if url := without_own_backend(environ).get(BACKEND):
        return {CREDENTIALS: str(folder)} if url.startswith("http") else {}
    url = "" if is_in_state_folder(stack, repository) else configured_backend(repository, environ)
    return {BACKEND: url, CREDENTIALS: str(folder)} if url else {}


def without_own_backend(environ: Mapping[str, str]) -> dict[str, str]:
    """Return a copy of `environ` without the backend that `kube-ha env` has set, possibly for another project."""
    is_own = SET_BY_ENV in environ and environ[SET_BY_ENV] == environ.get(BACKEND)
    return {name: value for name, value in environ.items() if not (is_own and name in (BACKEND, SET_BY_ENV))}


def credentials_folder(environ: Mapping[str, str]) -> Path:
    return Path(environ.get(CREDENTIALS) or environ.get("PULUMI_HOME") or Path.home() / ".pulumi")


def is_in_state_folder(stack: str, repository: Path) -> bool:
    return any((environment.state(repository) / ".pulumi/stacks").glob(f"**/{stack}.json"))


def configured_backend(repository: Path, environ: Mapping[str, str]) -> str:
    """Return the backend that Pulumi uses without PULUMI_BACKEND_URL, or an empty string."""
    url = project_backend(repository) or current_login(credentials_folder(environ))
    if not url and environ.get("PULUMI_ACCESS_TOKEN"):
        return environ.get("PULUMI_API") or PULUMI_CLOUD
    return url


def project_backend(repository: Path) -> str:
    """Return `backend.url` from Pulumi.yaml, or an empty string. Pulumi itself reports an invalid file."""
    try:
        return str(yaml.safe_load((repository / FILE).read_bytes())["backend"]["url"] or "")
    except OSError, KeyError, TypeError, yaml.YAMLError:
        return ""


def current_login(folder: Path) -> str:
    """Return the backend URL of the last `pulumi login`, or an empty string."""
    try:
        return str(json.loads((folder / "credentials.json").read_bytes())["current"] or "")
    except OSError, ValueError, KeyError:
        return ""
