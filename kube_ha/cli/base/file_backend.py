"""Read a stack's state from a Pulumi backend in a local folder, without the cost of starting the Pulumi CLI."""

import hashlib
import json
import re
from collections.abc import Mapping
from pathlib import Path
from typing import Any, Final

import yaml

from kube_ha.places import FILE
from kube_ha.toolchain.tools.versions import PULUMI

ABSOLUTE_FOLDER: Final = re.compile(r"file://(/[^?#%]*)")
LAYOUT: Final = {"version": 1}
"""Content of `.pulumi/meta.yaml` in a backend that has one folder of stacks for each project."""
CHECKPOINT_VERSIONS: Final = (3, 4)
BESIDE_STATE: Final = re.compile(r"\.(bak|attrs|\d+)$")
"""Suffixes of copies and metadata. Any other suffix may be a compressed state."""


def read_deployment(environ: Mapping[str, str], project: Path, stack: str) -> dict[str, Any] | None:
    """Return the `deployment` that `pulumi stack export` would print. It is empty if the stack does not exist.

    Return None if only Pulumi can answer: for another backend, layout or version, and for a file that is compressed,
    unreadable or being written.
    """
    url = ABSOLUTE_FOLDER.fullmatch(environ.get("PULUMI_BACKEND_URL", ""))
    if url is None or "/" in stack:
        return None
    try:
        return read_checkpoint(Path(url[1]), yaml.safe_load((project / FILE).read_bytes())["name"], stack)
    except OSError, ValueError, LookupError, TypeError, yaml.YAMLError:
        return None


def read_checkpoint(backend: Path, project: str, stack: str) -> dict[str, Any] | None:
    if ".pulumi" not in names_in(backend):
        return {}
    if yaml.safe_load((backend / ".pulumi/meta.yaml").read_bytes()) != LAYOUT:
        return None
    file = backend / ".pulumi/stacks" / project / f"{stack}.json"
    try:
        names = names_in(file.parent)
    except FileNotFoundError:
        return {}
    if any(name.startswith(f"{file.name}.") and not BESIDE_STATE.search(name) for name in names):
        return None
    if file.name not in names:
        return {}
    content = json.loads(file.read_bytes())
    deployment = dict(content["checkpoint"].get("latest") or {})
    return deployment if content["version"] in CHECKPOINT_VERSIONS and not is_from_other_pulumi(deployment) else None


def is_from_other_pulumi(document: Mapping[str, Any]) -> bool:
    """Return whether a state or a plan names another version of Pulumi than the version that kube-ha installs."""
    return str((document.get("manifest") or {}).get("version", PULUMI)).removeprefix("v") != PULUMI


def is_selected(environ: Mapping[str, str], project: Path, stack: str) -> bool:
    """Return whether `pulumi stack select` has already selected the stack. Return False if in doubt."""
    path_hash = hashlib.sha1(bytes(project / FILE), usedforsecurity=False).hexdigest()
    try:
        name = yaml.safe_load((project / FILE).read_bytes())["name"]
        workspace = Path(environ["PULUMI_HOME"], "workspaces", f"{name}-{path_hash}-workspace.json")
        selected = json.loads(workspace.read_bytes())["stacks"][environ["PULUMI_BACKEND_URL"]]
    except OSError, ValueError, LookupError, TypeError, yaml.YAMLError:
        return False
    return bool(selected == f"organization/{name}/{stack}")


def names_in(folder: Path) -> set[str]:
    """Return the names of a folder's entries. Unlike `glob`, raise an error if the folder cannot be read."""
    return {entry.name for entry in folder.iterdir()}
