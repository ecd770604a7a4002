"""Obtains the machines' files while the engine runs."""

from collections.abc import Iterator
from contextlib import contextmanager

import pulumi

from kube_ha.toolchain import progress
from kube_ha.toolchain.artifacts import MissingArtifactsError
from kube_ha.toolchain.cache import MissingToolError
from kube_ha.toolchain.way_error import WayError


@contextmanager
def shown() -> Iterator[None]:
    """The engine's display tells how far it is.

    Raises:
        RunError: something can be had in no way; says what was tried, or which command makes it.
    """
    try:
        with progress.shown_by(lambda message: pulumi.log.info(message, ephemeral=True)):
            yield
    except (MissingArtifactsError, MissingToolError, WayError) as error:
        raise pulumi.RunError(str(error)) from None
