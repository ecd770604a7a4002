"""The temporary Pulumi project of an emulated run: a copy of the program and of the stack file."""

import json
import shutil
from collections.abc import Mapping
from pathlib import Path
from typing import Any, Final

import yaml

from kube_ha.operations.base.refused import RefusedError
from kube_ha.settings.rules import stack_name
from kube_ha.settings.stack import Settings, load
from tests.emulation.runs import environment

REPOSITORY: Final = Path(__file__).parents[3]
PROGRAM: Final = ("__main__.py", "kube_ha", "policy", "requirements.lock", "tests/__init__.py", "tests/emulation")


class Project:
    """A directory with everything that Pulumi reads and writes, so that the repository is not modified."""

    def __init__(self, folder: Path, stack: str, *, has_machines: bool = False) -> None:
        self.folder, self.stack = folder, stack
        self.program, self.home, self.state = folder / "program", folder / "home", folder / "state"
        source = REPOSITORY / "stacks" / f"Pulumi.{stack}.yaml"
        if stack not in (known := cloud_stack_names()):
            raise RefusedError(f"stack {stack} is not a cloud stack that can be emulated; accepted: {', '.join(known)}")
        self.config: dict[str, Any] = read_stack_config(source)
        settings = yaml.safe_load((REPOSITORY / "Pulumi.yaml").read_text())
        settings["main"] = str(self.program)
        settings["runtime"]["options"]["virtualenv"] = str(REPOSITORY / ".venv")
        settings.pop("plugins", None)
        (folder / "stacks").mkdir(parents=True)
        self.copy_program()
        (folder / "Pulumi.yaml").write_text(yaml.safe_dump(settings))
        self.file = folder / "stacks" / source.name
        is_ec2 = self.config["kube-ha:cloud"] == "aws" and self.config.get("kube-ha:controlPlane") != "managed"
        self.configure({"waitForMachines": False} if is_ec2 and not has_machines else {})
        environment.install_mock_providers(self.home, self.program / "tests/emulation/providers")

    def copy_program(self) -> None:
        """Copy the program, so that edits during the run do not affect it."""
        for part in PROGRAM:
            source, target = REPOSITORY / part, self.program / part
            target.parent.mkdir(parents=True, exist_ok=True)
            if source.is_dir():
                # Include compiled bytecode, but not the temporary files that Python may be writing now.
                shutil.copytree(source, target, ignore=shutil.ignore_patterns("*.pyc.*"))
            else:
                shutil.copy(source, target)
        (self.program / ".venv").symlink_to(REPOSITORY / ".venv")

    @property
    def settings(self) -> Settings:
        return load({key: value if isinstance(value, str) else json.dumps(value) for key, value in self.config.items()})

    def check(self) -> None:
        """Validate the settings, so that an invalid stack fails before the emulator starts.

        Raises:
            SettingsError: The settings or the stack name are invalid.
            TopologyError: No control plane can be planned from the settings.
        """
        stack_name.check(self.stack, self.settings.cloud)
        _ = self.settings.topology

    def configure(self, changes: Mapping[str, Any]) -> None:
        """Change the stack's settings, and keep the other keys that Pulumi wrote to the stack file."""
        existing = yaml.safe_load(self.file.read_text()) if self.file.exists() else {}
        self.config = {**self.config, **{f"kube-ha:{name}": value for name, value in changes.items()}}
        self.file.write_text(yaml.safe_dump({**existing, "config": self.config}))


def cloud_stack_names() -> list[str]:
    files = (REPOSITORY / "stacks").glob("Pulumi.*.yaml")
    return sorted(
        path.name.split(".")[1]
        for path in files
        if read_stack_config(path).get("kube-ha:cloud") not in ("local", "hosts")
    )


def read_stack_config(file: Path) -> dict[str, Any]:
    config: dict[str, Any] = yaml.safe_load(file.read_text())["config"]
    return config
