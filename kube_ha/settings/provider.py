"""Read a cloud provider's settings, such as its account and credentials.

Pulumi applies a stack's configuration only to default providers. kube-ha creates explicit providers, so it copies the
configuration to them.
"""

import inspect
import json
from collections.abc import Collection, Mapping
from dataclasses import dataclass
from typing import Any, get_args

import pulumi
from pulumi.runtime import is_config_secret


@dataclass(frozen=True)
class ProviderConfig:
    """A Pulumi provider's settings, keyed by their camelCase names. A value that is not a string may be encoded as
    JSON.
    """

    values: Mapping[str, Any]
    secrets: Collection[str] = ()

    def arguments(self, arguments: type, excluded: Collection[str]) -> dict[str, Any]:
        """Convert the settings to keyword arguments for the provider's `ProviderArgs` class.

        `arguments` is that class. The arguments named in `excluded` are left out. Secret settings become Pulumi
        secrets.
        """
        parameters = inspect.signature(arguments).parameters
        result = {}
        for argument in sorted(parameters.keys() - set(excluded)):
            key = config_key(argument)
            if (value := self.values.get(key)) is not None:
                is_json = isinstance(value, str) and get_args(parameters[argument].annotation)[0] is not str
                value = json.loads(value) if is_json else value
                result[argument] = pulumi.Output.secret(value) if key in self.secrets else value
        return result


def configured_arguments(namespace: str, arguments: type, excluded: Collection[str]) -> dict[str, Any]:
    """Return a provider's arguments from the stack's configuration.

    Args:
        namespace: Configuration namespace, such as `aws` in `aws:profile`.
        arguments: The SDK's `ProviderArgs` class.
        excluded: Arguments that kube-ha sets itself.
    """
    config = pulumi.Config(namespace)
    values = {key: config.get(key) for key in map(config_key, inspect.signature(arguments).parameters)}
    secrets = {key for key in values if is_config_secret(f"{namespace}:{key}")}
    return ProviderConfig(values, secrets).arguments(arguments, excluded)


def config_key(argument: str) -> str:
    """Return an argument's name in a stack file: `assume_roles` is `assumeRoles`."""
    first, *rest = argument.split("_")
    return first + "".join(word.capitalize() for word in rest)
