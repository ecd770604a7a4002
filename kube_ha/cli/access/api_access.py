"""Gives the workstation access to a stack's API server, directly or through a tunnel."""

import os
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from typing import Final

from kube_ha.cli.access import kubeconfig
from kube_ha.cli.base.engine import Engine
from kube_ha.cli.clouds import cloud_commands
from kube_ha.operations.access.tunnel import (
    Forwarding,
    Tunnel,
    preferred_port,
)
from kube_ha.operations.base import stack_state
from kube_ha.operations.base.kubectl import Kubectl, kubectl_for
from kube_ha.operations.base.refused import RefusedError
from kube_ha.platforms.registry import Cloud
from kube_ha.toolchain.environment import no_proxy_variables

__all__ = ["Tunnel", "preferred_port"]

QUICK_SECONDS: Final = 0.3
"""Time for a direct connection to an API server that needed a tunnel last time. Most firewalls do not answer."""


def cloud_of(engine: Engine) -> Cloud:
    """Return the cloud in the stack's state. Only a stack that is not deployed needs its settings for this."""
    if cloud := stack_state.deployed_cloud(engine.resources()):
        return cloud
    from kube_ha.cli.base import configuration  # noqa: PLC0415 - slow to import

    return configuration.load_settings(engine).cloud


def is_local(engine: Engine) -> bool:
    return cloud_of(engine) is Cloud.LOCAL


@contextmanager
def open_kubeconfig(engine: Engine) -> Iterator[str]:
    """Yield a kubeconfig that works from this workstation, opening a tunnel if needed.

    Raises:
        RefusedError: The API is unreachable, or kubectl's credential plugin is missing.
    """
    known = kubeconfig.behind_tunnel(engine)
    text = known or kubeconfig.admin_kubeconfig(engine)
    local = is_local(engine)
    if not local and (hint := kubeconfig.missing_plugin_hint(text)):
        raise RefusedError(hint)
    with ExitStack() as stack:
        tunnel = None
        if not local and not kubeconfig.is_api_reachable(text, QUICK_SECONDS if known else kubeconfig.TIMEOUT_SECONDS):
            try:
                tunnel = stack.enter_context(Tunnel(text, forwarding(engine, text), preferred_port(engine.cluster)))
            except RefusedError:
                # The workstation may have joined a slow VPN since then.
                if not (known and kubeconfig.is_api_reachable(text)):
                    raise
        if tunnel is None:
            # kubectl would use the shell's proxy, which may not reach a private address.
            os.environ.update(no_proxy_variables(os.environ, [kubeconfig.endpoint(text)[0]]))
        yield tunnel.kubeconfig if tunnel else text


@contextmanager
def admin_kubectl(engine: Engine) -> Iterator[Kubectl]:
    with open_kubeconfig(engine) as text, kubectl_for(text) as kubectl:
        yield kubectl


def forwarding(engine: Engine, text: str) -> Forwarding:
    return commands(engine).forwarding(engine, *kubeconfig.endpoint(text))


def commands(engine: Engine) -> cloud_commands.CloudCommands:
    return cloud_commands.for_cloud(cloud_of(engine))


def explain_remote_kubectl(engine: Engine, text: str) -> bool:
    """Print how to run kubectl through the cloud's API, if the API server cannot be reached directly.

    This applies to private AKS clusters (`az aks command invoke`). A test command runs first. `text` is the kubeconfig.
    Return whether the instructions were printed.

    Raises:
        RefusedError: The cloud could not run kubectl.
    """
    return commands(engine).explain_remote_kubectl(engine, text)


def describe_nodes(engine: Engine) -> str:
    """Return how many control plane nodes the cloud reports as healthy, as the first words of an error message.

    Return "" if the cloud does not provide this information.
    """
    try:
        return commands(engine).describe_nodes(engine)
    except RefusedError:
        return ""
