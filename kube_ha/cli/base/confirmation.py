"""Asks the user to confirm an irreversible action."""

import sys

from kube_ha.operations.base.refused import RefusedError


def confirm(stack: str, action: str, without_terminal: str = "To confirm without a prompt, add --yes") -> None:
    """Ask the user to type the cluster's name.

    Args:
        action: Completes the prompt "Type the cluster's name to ...".
        without_terminal: Advice to show if standard input is not a terminal.

    Raises:
        RefusedError: The answer is wrong, or there is no terminal.
    """
    if not sys.stdin.isatty():
        raise RefusedError(f"nothing was changed: confirmation requires a terminal. {without_terminal}")
    try:
        answer = input(f"Type the cluster's name, {stack}, to {action}: ")
    except EOFError:
        answer = ""
    if answer != stack:
        raise RefusedError(f"nothing was changed, because the name that you typed did not match {stack}")
