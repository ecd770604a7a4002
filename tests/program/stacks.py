"""The stacks of the repository: their settings and their program, for tests that build them without an engine."""

import json
from importlib import import_module
from pathlib import Path
from typing import Any

import yaml

from kube_ha.control_plane import contract as control_plane
from kube_ha.settings.stack import Settings, load
from kube_ha.settings.stack_name import LONGEST

ROOT = Path(__file__).resolve().parents[2]
STACKS = sorted((ROOT / "stacks").glob("Pulumi.*.yaml"))
NAMES = tuple(path.name.removeprefix("Pulumi.").removesuffix(".yaml") for path in STACKS)


def as_engine_hands_it(config: dict[str, Any]) -> dict[str, str]:
    """A stack's configuration: what is not text is JSON."""
    return {key: value if isinstance(value, str) else json.dumps(value) for key, value in config.items()}


def settings_of(stack: str, **changes: Any) -> Settings:
    """Those of `stacks/Pulumi.<stack>.yaml`, with some keys said otherwise."""
    config = yaml.safe_load((ROOT / "stacks" / f"Pulumi.{stack}.yaml").read_text())["config"]
    return load(as_engine_hands_it({**config, **{f"kube-ha:{name}": value for name, value in changes.items()}}))


def varied(stack: str, **changes: Any) -> tuple[str, Settings]:
    """A stack of the repository with other settings, and the longest name."""
    return stack.ljust(LONGEST, "x"), settings_of(stack, **changes)


def machine_document(user_data: str) -> Any:
    """The one that a machine's cloud-init writes."""
    files = yaml.safe_load(user_data)["write_files"]
    return json.loads(next(file["content"] for file in files if file["path"].endswith("machine.json")))


def workers(zone: str, *types: str) -> dict[str, Any]:
    """Two groups of workers that say everything between them: one of a fixed size, and one of spot machines."""
    general = {"name": "general", "count": 3, "labels": {"example.com/team": "shop"}}
    batch = {
        "name": "applications",
        "types": list(types),
        "zones": [zone],
        "min": 1,
        "max": 10,
        "spot": True,
        "taints": ["dedicated=batch:NoSchedule", "slow:PreferNoSchedule", "old:NoExecute"],
    }
    return {"workers": [general, batch]}


def program(stack: str, settings: Settings) -> Any:
    """What `__main__.py` does, less the engine's own."""
    module = import_module(f"kube_ha.{settings.cloud}.{settings.control_plane.module}.control_plane")
    plane = module.ControlPlane(stack, control_plane.ControlPlaneArgs(settings=settings, topology=settings.topology))
    return [getattr(plane, name) for name in control_plane.OUTPUTS]
