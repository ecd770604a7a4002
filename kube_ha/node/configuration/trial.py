"""Try a new configuration on this machine, and return to the working configuration if a part fails."""

from collections.abc import Callable, Sequence
from typing import Protocol

from kube_ha.node.base.machine import Role
from kube_ha.node.base.messages import describe_error
from kube_ha.node.base.step import Context, StepError
from kube_ha.node.configuration import Configuration, Failure, Part, state
from kube_ha.node.configuration.state import State
from kube_ha.node.kubernetes import host_configuration


class Apply(Protocol):
    def __call__(self, context: Context, part: Part, /, *, testing: bool) -> str | None:
        """Make one part run `context.configuration`. Return the part's error if it does not become healthy.

        `testing` is False when the part returns to the working configuration.
        """


def switch(context: Context, configuration: Configuration) -> None:
    if paths := configuration.foreign_paths():
        raise StepError(
            f"the configuration has the file {paths[0]}, which no setting produces. Find out who changed the"
            " configuration in the bucket or store"
        )
    state.use(context, configuration)
    if context.machine.role is Role.MASTER:
        host_configuration.sync(context.paths.root, configuration.host_files)


def attempt(
    context: Context, new: Configuration, apply: Apply, check: Callable[[], str | None] = lambda: None
) -> Failure | None:
    """Apply `new` one part at a time, then call `check`. If either fails, undo all changes and return the failure."""
    working = context.configuration
    parts = working.changed_parts(new, context.machine)
    state.save(context, State(working=working, touched=tuple(parts)))
    done: list[Part] = []
    try:
        switch(context, new)
        for part in parts:
            done.append(part)
            if (error := apply(context, part, testing=True)) is not None:
                error = f"{part}: {error}"
                break
        else:
            if (error := check()) is None:
                state.save(context, State(working=new))
                state.delete_unused_files(context)
                return None
    except Exception as exception:
        # Whatever went wrong, such as a full disk, the machine must not stay on a half-applied configuration.
        error = ": ".join([*done[-1:], describe_error(exception)])
    failure = Failure(revision=new.revision, machine=context.machine.name, message=error)
    try:
        state.save(context, State(working=working, touched=tuple(parts), failure=failure))
    finally:
        _roll_back(context, working, done, apply)
    state.save(context, State(working=working, failure=failure))
    return failure


def _roll_back(context: Context, working: Configuration, parts: Sequence[Part], apply: Apply) -> None:
    try:
        switch(context, working)
        for part in parts:
            if (error := apply(context, part, testing=False)) is not None:
                context.log("configuration", f"{part} is unhealthy with the working configuration too: {error}")
    except Exception as exception:
        raise SystemExit(f"the agent restarts to finish its return to the working configuration: {exception}") from None
    state.delete_unused_files(context)
