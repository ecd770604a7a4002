"""`kube-ha add-policies`: adds the policy pack to an existing Pulumi project."""

import os
import shlex
from pathlib import Path
from typing import Any

import yaml

from kube_ha.cli.stack import new
from kube_ha.operations.base.refused import RefusedError
from kube_ha.places import FILE, PACKAGE, is_installed
from kube_ha.settings.text.text_files import UnreadableError, read_yaml
from kube_ha.toolchain.progress import console, print_info


def main(project: Path, folder: Path) -> int:
    pack, shipped = project / folder, PACKAGE / "policy"
    program = (shipped / "__main__.py").read_text()
    shared = shared_environment(project)
    if not (pack / "__main__.py").is_file() or b"kube_ha.policy" not in (pack / "__main__.py").read_bytes():
        if pack.is_file() or any(pack.glob("*")):
            raise RefusedError(f"{folder} already has other content. Choose a new directory with --folder")
        if not shared and not is_installed():
            raise RefusedError("this project has no Python environment with kube-ha. Install kube-ha with pip first")
        manifest = yaml.safe_load((shipped / "PulumiPolicy.yaml").read_text())
        manifest["runtime"]["options"]["virtualenv"] = os.path.relpath(shared or pack / new.ENVIRONMENT, pack)
        contents = {"PulumiPolicy.yaml": yaml.safe_dump(manifest, sort_keys=False), "__main__.py": program}
        if not shared:
            contents |= {"requirements.txt": new.pinned("kube-ha[policy]") + "\n", ".gitignore": new.IGNORED}
        pack.mkdir(parents=True, exist_ok=True)
        for name, content in contents.items():
            (pack / name).write_text(content)
            console.print(f"created {folder / name}", markup=False)
    if (pack / "requirements.txt").exists():
        new.create_environment(pack)
    print_info(f"Next: run `pulumi preview --policy-pack {shlex.quote(str(folder))}`")
    return 0


def shared_environment(project: Path) -> Path | None:
    """Return the project's virtual environment if kube-ha is installed in it."""
    file = next((file for file in (project / FILE, project / "Pulumi.yml") if file.is_file()), None)
    if file is None:
        raise RefusedError(f"{project} has no {FILE}. Run this command in the directory of a Pulumi project")
    try:
        value: Any = read_yaml(file)
    except UnreadableError as error:
        raise RefusedError(str(error)) from None
    for key in ("runtime", "options", "virtualenv"):
        value = value.get(key) if isinstance(value, dict) else None
    environment = project / str(value or new.ENVIRONMENT)
    return environment if (environment / "bin/kube-ha").exists() else None
