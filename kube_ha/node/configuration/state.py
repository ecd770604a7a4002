"""The configuration that this machine uses, as stored on its own disk."""

import shutil
from pathlib import Path

from kube_ha.node.base.files import write
from kube_ha.node.base.step import Context
from kube_ha.node.configuration import FILES, Configuration, Failure, Part
from kube_ha.node.etcd.record import Stored
from kube_ha.node.kubernetes import host_configuration


class State(Stored):
    """One file holds all of this state, so that each step of a change is atomic."""

    working: Configuration
    """The last configuration that worked on this machine."""
    touched: tuple[Part, ...] = ()
    """Parts that may run an untested configuration. They return to `working` if the agent restarts."""
    failure: Failure | None = None
    """The last revision that this machine rejected. It is not tried again."""


def load(context: Context) -> State | None:
    file = _file(context)
    return State.model_validate_json(file.read_bytes()) if file.is_file() else None


def save(context: Context, state: State) -> None:
    write(_file(context), state.encode())


def use(context: Context, configuration: Configuration) -> None:
    """Make the agent's steps render all files from `configuration`."""
    context.configuration = configuration
    context.machine = configuration.applied_to(context.booted_with)


def delete_unused_files(context: Context) -> None:
    """Delete the user's files of other revisions, because they may hold secrets."""
    root, components = context.paths.root, context.configuration.components
    used = {root / component.directory(part).lstrip("/") for part, component in components.items()}
    for directory in set((root / FILES.lstrip("/")).glob("*")) - used:
        shutil.rmtree(directory, ignore_errors=True)


def _file(context: Context) -> Path:
    return context.paths.root / host_configuration.STATE / "state.json"
