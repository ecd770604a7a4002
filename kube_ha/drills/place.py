"""The drilled cluster: a stack of the local cloud, or a cluster of a cloud by its inventory."""

from dataclasses import dataclass
from pathlib import Path
from typing import Literal

from pydantic import BaseModel, ConfigDict, Field, ValidationError

from kube_ha.drills.errors import DrillError, words
from kube_ha.drills.injector import InjectionError, Injector
from kube_ha.drills.local import LocalInjector
from kube_ha.local.provider import client, ownership
from kube_ha.settings.text_files import UnreadableError, read_yaml


class Inventory(BaseModel):
    """A cluster in an account that the credentials of the environment are for."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    cloud: Literal["aws"]
    region: str = Field(min_length=1)
    cluster: str = Field(min_length=1)
    """The stack: value of the tag `kube-ha:cluster` of all that is its own."""


def read_inventory(path: Path) -> Inventory:
    """The inventory in a file.

    Raises:
        DrillError: not one; names the file and the key.
    """
    try:
        return Inventory.model_validate(read_yaml(path))
    except (OSError, UnreadableError, ValidationError) as error:
        raise DrillError(f"{path}: an inventory says cloud (aws), region and cluster: {words(error)}") from error


@dataclass(frozen=True)
class Place:
    """A stack of the local cloud; with an inventory, what that says instead."""

    stack: str
    inventory: Path | None = None

    def injector(self, kubeconfig: Path) -> Injector:
        """Its fault injector.

        Raises:
            DrillError, InjectionError: there is no such place, or it is another clone's.
        """
        if self.inventory is None:
            try:
                ownership.refuse(client.root(), self.stack, ownership.own())
            except ownership.StrangerError as error:
                raise InjectionError(str(error)) from None
            return LocalInjector(self.stack)
        # An SDK takes most of a second to import, which drills of the local cloud do not need.
        from kube_ha.drills.aws import connect  # noqa: PLC0415

        listed = read_inventory(self.inventory)
        return connect(listed.region, listed.cluster, kubeconfig)


def place(stack: str, listed: Path | None, harm: str | None) -> Place:
    """The place that is meant; one with an inventory only if `harm` names its cluster.

    Raises:
        DrillError: it does not, or there is no inventory to be read.
    """
    if listed is None:
        return Place(stack)
    cluster = read_inventory(listed).cluster
    if harm != cluster:
        raise DrillError(
            f"--harm: got {harm or 'nothing'}; machines of cluster {cluster!r} are stopped and cut off only with"
            f" --harm {cluster}."
        )
    return Place(cluster, listed)
