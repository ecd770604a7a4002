"""Check that Pulumi can find the providers `local` and `hosts`, which the Python package installs.

Pulumi downloads a missing provider by its name, and an unrelated provider named `local` exists.
"""

import os
import shlex
import shutil
import sys
from collections.abc import Mapping
from pathlib import Path
from typing import Any

import pulumi
import yaml

from kube_ha.control_plane.downloads import pulumi_home
from kube_ha.places import FILE
from kube_ha.platforms.registry import CLOUDS
from kube_ha.settings.stack import Settings, SettingsError
from kube_ha.toolchain.interruption import is_pulumi_program
from kube_ha.toolchain.tools.plugin_homes import OWN_PROVIDERS


def require_provider(settings: Settings) -> None:
    """Raise SettingsError if Pulumi would download the stack's provider instead of starting kube-ha's.

    Inline programs and programs in other languages are not checked, because the engine's PATH is unknown there.
    """
    name = CLOUDS[settings.cloud].provider
    if name not in OWN_PROVIDERS or not is_pulumi_program():
        return
    try:
        project = yaml.safe_load(Path(pulumi.get_root_directory(), FILE).read_bytes())
    except OSError, yaml.YAMLError:
        return  # Pulumi also accepts other file names.
    if not is_found(name, project, os.environ.get("PATH", ""), pulumi_home()):
        raise SettingsError(
            f"Pulumi cannot find kube-ha's provider `{name}`, because pulumi-resource-{name} is not on PATH. Run"
            f" `. {shlex.quote(f'{sys.prefix}/bin/activate')}`, then run Pulumi again"
        )


def is_found(name: str, project: Mapping[str, Any], program_path: str, home: Path) -> bool:
    """Look for a provider where the engine does: in Pulumi.yaml, on PATH and among the installed plugins."""
    listed = [entry.get("name") for entry in (project.get("plugins") or {}).get("providers") or ()]
    if name in (*listed, *(project.get("packages") or ())):
        return True
    runtime = project.get("runtime")
    options = (runtime.get("options") if isinstance(runtime, dict) else None) or {}
    # The language host puts the virtual environment first on the program's PATH.
    engine_path = program_path.partition(os.pathsep)[2] if options.get("virtualenv") else program_path
    executable = f"pulumi-resource-{name}"
    installed = home.glob(f"plugins/resource-{name}-v*/{executable}")
    return bool(shutil.which(executable, path=engine_path)) or any(map(is_script, installed))


def is_script(path: Path) -> bool:
    """Distinguish kube-ha's providers from the unrelated provider, which is a binary."""
    with path.open("rb") as file:
        return file.read(2) == b"#!"
