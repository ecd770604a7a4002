"""The tools that a stack's commands need on the workstation."""

from dataclasses import replace
from typing import Any, Final

import yaml

from kube_ha.places import find_project
from kube_ha.settings import keys
from kube_ha.toolchain import cache
from kube_ha.toolchain.platforms import host_platform
from kube_ha.toolchain.tools.tool import Tool
from kube_ha.toolchain.tools.versions import TEST_ONLY_TOOLS, TOOLS, tool

STACKS: Final = find_project() / "stacks"

LOCAL: Final = "local"

CLOUD_TOOLS: Final = ("pulumi", "kubectl")


def setting(stack: str, name: str) -> Any:
    """Return a top-level setting of a stack file, or None if the setting cannot be read.

    An invalid file raises no error here, because the kube-ha command validates the file later.
    """
    try:
        config = yaml.safe_load((STACKS / f"Pulumi.{stack}.yaml").read_bytes())["config"]
        return config.get(f"kube-ha:{name}", config.get(name))
    except OSError, ValueError, KeyError, TypeError, AttributeError, yaml.YAMLError:
        return None


def is_local(stack: str) -> bool:
    return str(setting(stack, "cloud")).strip() == LOCAL


def allows_substitutes(stack: str) -> bool:
    """Return whether a stack may use source builds and mock providers when official hosts are unreachable."""
    value = str(setting(stack, keys.ALLOW_SUBSTITUTES)).strip().lower()
    # These are the strings that pydantic parses as true.
    return is_local(stack) or value in ("1", "on", "t", "true", "y", "yes")


def tools(stack: str) -> list[Tool]:
    if is_local(stack):
        return local_tools()
    return [tool(name) for name in CLOUD_TOOLS]


def local_tools() -> list[Tool]:
    return [candidate for candidate in all_tools() if candidate.name not in TEST_ONLY_TOOLS]


def lacks_cloud_tools(stack: str) -> bool:
    """Return whether `stack` is a cloud stack, and Pulumi or kubectl is missing from the cache."""
    is_cloud_stack = setting(stack, "cloud") is not None and not is_local(stack)
    return is_cloud_stack and not all((cache.bin_dir() / name).exists() for name in CLOUD_TOOLS)


def all_tools() -> list[Tool]:
    """Return the tools that are installed by default. Optional tools, such as Go and Envoy, are installed only when
    needed.
    """
    # The workstation may use its own kubectl. Machines get the pinned one.
    return [
        *(candidate for candidate in TOOLS if not candidate.on_demand),
        replace(tool("kubectl"), machines=host_platform()),
    ]
