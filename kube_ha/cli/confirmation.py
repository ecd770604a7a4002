"""Asks for the cluster's name before something that cannot be taken back."""

import sys

from kube_ha.cli.refused import RefusedError


def confirm(stack: str, what: str, without_terminal: str = "YES=1 answers") -> None:
    """Ask for the cluster's name, to do `what`.

    Args:
        without_terminal: what to do where nobody can be asked.

    Raises:
        RefusedError: another answer, or nobody to ask.
    """
    if not sys.stdin.isatty():
        raise RefusedError(f"nothing was changed: confirming it takes a terminal; {without_terminal}")
    try:
        answer = input(f"Type the cluster's name, {stack}, to {what}: ")
    except EOFError:
        answer = ""
    if answer != stack:
        raise RefusedError(f"that was not {stack}; nothing was changed")
