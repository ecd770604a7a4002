"""Commands that install tools and set up the shell."""

from typing import Annotated, Literal

from cyclopts import Parameter

from kube_ha.commands.base import TOOLS, Flag, app, command, exec_module


@command(TOOLS)
def env(*, emulated: Annotated[Flag, Parameter(name=("--emulated", "--rehearsal"))] = False) -> int:
    """Print shell exports that put the tools on PATH and select Pulumi's backend.

    Use it as `eval "$(kube-ha env)"`.

    Parameters
    ----------
    emulated
        Select the mock providers, to preview any Pulumi program without a cloud account. Needs a git clone of kube-ha.
    """
    exec_module("kube_ha.toolchain", "env", *(["--rehearsal"] if emulated else []))


@command(TOOLS)
def completion(shell: Literal["bash", "zsh", "fish"], /) -> int:
    """Print a shell completion script.

    For bash, add `source <(kube-ha completion bash)` to ~/.bashrc.

    Parameters
    ----------
    shell
        Shell to print the script for.
    """
    print(app.generate_completion(shell=shell))
    return 0


@command(TOOLS)
def tools() -> int:
    """Install all tools and the local machine image, and list where each came from."""
    exec_module("kube_ha.toolchain", "all")


@command(TOOLS)
def cloud_tools(*, cloud: str = "aws", architecture: str | None = None) -> int:
    """Download the binaries for a cloud's machines in advance. Otherwise `kube-ha up` downloads them.

    Parameters
    ----------
    cloud
        Cloud of the machines.
    architecture
        CPU architecture of the machines: amd64 or arm64. Default: that of this host.
    """
    exec_module("kube_ha.toolchain.cloud_artifacts", cloud, *(["--architecture", architecture] if architecture else []))


@command(TOOLS)
def outdated() -> int:
    """List pinned tools, libraries and packages that have newer versions."""
    exec_module("kube_ha.toolchain.outdated")
