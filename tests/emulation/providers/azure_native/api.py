"""Map a pulumi-azure-native resource type to its create request and body model in the Azure SDK."""

import inspect
from collections.abc import Mapping
from dataclasses import dataclass, field
from functools import cached_property
from importlib import import_module
from importlib.metadata import version
from typing import Any, Final
from urllib.parse import unquote, urlsplit

from tests.emulation.providers.azure_native.naming import camel

SUBSCRIPTION: Final = "subscription_id"
ROOT: Final = "azure.mgmt."
PACKAGES: Final = {"kubernetesconfiguration.extensions": "kubernetesconfiguration-extensions"}
"""SDK modules whose PyPI package is not named after the first part of the module name."""


@dataclass(frozen=True)
class Api:
    """The location of a resource type in the Azure SDK."""

    module: str
    """SDK module, such as `containerservice`. It includes the API version if the package has several."""
    group: str
    """Operation group, such as `agent_pools`."""
    body: str
    """Class name of the request body."""
    verb: str = "create_or_update"
    fixed_properties: Mapping[str, str] = field(default_factory=dict)
    """Properties with a fixed value that is already part of the request path."""

    @cached_property
    def builder(self) -> Any:
        """The SDK function that builds the request, with client-side validation of the path enabled."""
        # A multi-version package has one module for each operation group. Other packages have a single module.
        is_multi_version = ".v20" in self.module
        operations = import_module(
            f"{ROOT}{self.module}.operations.{f'_{self.group}' if is_multi_version else ''}_operations"
        )
        operations._SERIALIZER.client_side_validation = True
        return getattr(operations, f"build_{'' if is_multi_version else f'{self.group}_'}{self.verb}_request")

    @cached_property
    def model(self) -> Any:
        return getattr(import_module(f"{ROOT}{self.module}.models"), self.body)

    @cached_property
    def parameters(self) -> Mapping[str, str]:
        """The SDK name of each path parameter, by Pulumi property name."""
        signature_parameters = inspect.signature(self.builder).parameters.values()
        return {
            camel(parameter.name): parameter.name
            for parameter in signature_parameters
            if parameter.kind is parameter.POSITIONAL_OR_KEYWORD and parameter.name != SUBSCRIPTION
        }

    @property
    def name_property(self) -> str:
        return list(self.parameters)[-1]

    @cached_property
    def is_nested(self) -> bool:
        """Whether the path has several parameters after its last namespace. The provider then adds no name suffix."""
        (template,) = (text for text in self.builder.__code__.co_consts if isinstance(text, str) and text[:1] == "/")
        _, namespace, rest = template.lower().rpartition("microsoft.")
        return bool(namespace) and bool(rest.count("{") > 1)

    def identity(self, properties: Mapping[str, Any], subscription: str) -> str:
        """Return the Azure resource ID, which is the path of the create request.

        Raises:
            ValueError: A path parameter is missing or fails the SDK's validation.
        """
        missing = sorted(name for name in self.parameters if name not in properties)
        if missing:
            raise ValueError(f"{', '.join(missing)}: required for the resource ID")
        arguments = {parameter: properties[name] for name, parameter in self.parameters.items()}
        if SUBSCRIPTION in inspect.signature(self.builder).parameters:
            arguments[SUBSCRIPTION] = subscription
        path = unquote(urlsplit(self.builder(**arguments).url.lstrip("/")).path)
        return f"/{path}"

    @property
    def sdk_description(self) -> str:
        """The SDK package, version and model, for the report of an emulated run."""
        name = "azure-mgmt-" + PACKAGES.get(self.module, self.module.partition(".")[0])
        return f"{name} {version(name)}, {self.body}"
