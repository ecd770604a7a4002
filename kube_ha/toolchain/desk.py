"""The tools that a stack's commands need on this machine: a cloud's take Pulumi and kubectl, local ones all tools."""

from typing import Final

import yaml

from kube_ha.places import project
from kube_ha.toolchain.tool import Tool
from kube_ha.toolchain.versions import TOOLS, tool

STACKS: Final = project() / "stacks"

SETTING: Final = "kube-ha:cloud"
LOCAL: Final = "local"

OF_CLOUDS: Final = ("pulumi", "kubectl")


def is_local(stack: str) -> bool:
    """Whether a stack's machines run here. The next command reports errors in its file."""
    try:
        said = yaml.safe_load((STACKS / f"Pulumi.{stack}.yaml").read_bytes())["config"]
        return str(said.get(SETTING) or said[SETTING.rpartition(":")[2]]).strip() == LOCAL
    except (OSError, ValueError, KeyError, TypeError, AttributeError, yaml.YAMLError):
        return False


def tools(stack: str) -> list[Tool]:
    """The tools of a stack's commands."""
    return everything() if is_local(stack) else [tool(name) for name in OF_CLOUDS]


def everything() -> list[Tool]:
    """All that is not got on demand only."""
    return [tool for tool in TOOLS if not tool.on_demand]
