"""The parts of the commands that differ between clouds. A cloud's entry in the registry names its subclass."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from contextlib import AbstractContextManager
from typing import TYPE_CHECKING

from kube_ha.cli.refused import RefusedError
from kube_ha.components.registry import CLOUDS, Cloud

if TYPE_CHECKING:
    from kube_ha.cli.deletion import Resource
    from kube_ha.cli.engine import Engine
    from kube_ha.cli.finding import Finding
    from kube_ha.cli.kubectl import Kubectl
    from kube_ha.cli.object_store import Store
    from kube_ha.cli.way_in import Forwarding
    from kube_ha.settings.stack import Settings


class CloudCommands:
    """The defaults, for a cloud that needs nothing special. A cloud's methods may raise `RefusedError`."""

    def check_account(self, stack: str, settings: Settings, provider: Mapping[str, str]) -> list[Finding]:
        """Return what would stop an `up`, and what the stack costs."""
        return []

    def store(self, engine: Engine) -> Store | None:
        """Return the bucket of a self-managed control plane, or None if the state has none."""
        return None

    def reserved_addresses(self, engine: Engine, settings: Settings) -> Mapping[str, str]:
        """Return the fixed address of each control plane node."""
        raise RefusedError(f"cloud {settings.cloud}: control plane nodes have no fixed addresses")

    def forwarding(self, engine: Engine, host: str, port: int) -> Forwarding:
        """Return a way to tunnel to a private API."""
        raise RefusedError(f"{host}:{port} does not answer this machine: go where its network is, by VPN or a bastion")

    def describe_nodes(self, engine: Engine) -> str:
        """Return the cloud's view of the control plane nodes, as the start of a sentence."""
        return ""

    def explain_remote_kubectl(self, engine: Engine, kubeconfig: str) -> bool:
        """Print how to use the API if only the cloud itself can run kubectl there. Return whether that is so."""
        return False

    def remote_kubectl(self, engine: Engine) -> AbstractContextManager[Kubectl] | None:
        """Return a kubectl that also works where the cloud must run it, or None if the cloud cannot do that."""
        return None

    def finish_upgrade(self, engine: Engine, version: str) -> None:
        """Upgrade the node pools that do not follow a managed control plane by themselves."""

    def unlock(self, engine: Engine, resources: Sequence[Resource]) -> list[str]:
        """Lift the cloud's own deletion protections. Return a line for each resource that outlives the stack."""
        return []

    def sweep(self, engine: Engine) -> list[str]:
        """Delete what an earlier managed cluster of this name left behind. Return a line for each thing that stays."""
        return []

    def pod_volumes(self, engine: Engine) -> list[str]:
        """Return a line for each volume that the pods of a deleted self-managed cluster left behind."""
        return []


def of(cloud: Cloud) -> CloudCommands:
    return (CLOUDS[cloud].commands or CloudCommands)()
