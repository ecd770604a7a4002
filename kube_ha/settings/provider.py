"""A stack file's settings for a cloud's own provider: which account it goes to, and as whom.

The engine gives these settings to a provider that it makes itself; one that a program makes takes nothing from them.
"""

import inspect
import json
from collections.abc import Collection
from typing import Any, get_args

import pulumi
from pulumi.runtime import is_config_secret


def chosen(namespace: str, arguments: type, ours: Collection[str]) -> dict[str, Any]:
    """Arguments of a provider, as far as the stack's file gives them; secrets stay secret.

    Args:
        namespace: `aws` of `aws:profile`.
        arguments: the SDK's `ProviderArgs`.
        ours: those that the program says itself.
    """
    said = pulumi.Config(namespace)
    parameters = inspect.signature(arguments).parameters
    found = {}
    for argument in sorted(parameters.keys() - set(ours)):
        key = spelt(argument)
        if (text := said.get(key)) is not None:
            given = text if get_args(parameters[argument].annotation)[0] is str else json.loads(text)
            found[argument] = pulumi.Output.secret(given) if is_config_secret(f"{namespace}:{key}") else given
    return found


def spelt(argument: str) -> str:
    """An argument as a stack file has it: `assume_roles` is `assumeRoles`."""
    first, *more = argument.split("_")
    return first + "".join(word.capitalize() for word in more)
