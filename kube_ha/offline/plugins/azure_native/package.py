"""The resource types and functions of the mock azure-native provider."""

import re
import secrets
from collections.abc import Iterator
from typing import Any, Final

from kube_ha.offline.plugins.azure_native import checking, outputs
from kube_ha.offline.plugins.azure_native.api import Api
from kube_ha.offline.plugins.azure_native.kinds import TYPES
from kube_ha.offline.plugins.azure_native.lookups import LOOKUPS, SUBSCRIPTION
from kube_ha.offline.plugins.published import Config, Kind, Package, Problem
from kube_ha.offline.plugins.stand_in import UNKNOWN, Properties

NAME: Final = "azure-native"

RESOURCE: Final = re.compile(r"/subscriptions/[^/\s]+/resource[gG]roups/[^\s]+")
"""Pattern for the ID of a resource that a user created. Built-in roles have no resource group and do not match."""

ROLE_ASSIGNMENT: Final = "authorization:RoleAssignment"
NEVER_CHANGED: Final = "location"
IMPLIED: Final = "/blobServices/default"
"""Child resource that every storage account has from its creation."""


def package(version: str) -> Package:
    return Package(
        name=NAME,
        version=version,
        kinds={f"{NAME}:{token}": kind(token, api) for token, api in TYPES.items()},
        lookups=LOOKUPS,
        auto_name=lambda name: f"{name}{secrets.token_hex(4)}",
        refers_to=lambda text: text if RESOURCE.fullmatch(text) else None,
    )


def kind(token: str, api: Api) -> Kind:

    type_outputs = outputs.OWN.get(token)

    def identify(inputs: Properties, config: Config) -> str:
        return api.identity(named(token, inputs), config.get("subscriptionId", SUBSCRIPTION))

    def build_outputs(identity: str, inputs: Properties, config: Config) -> dict[str, Any]:
        return {**outputs.common(identity, inputs), **(type_outputs(identity, inputs) if type_outputs else {})}

    return Kind(
        checked_against=api.words,
        check=lambda inputs: problems(token, api, inputs),
        identify=identify,
        outputs=build_outputs,
        unforeseen=frozenset({"identity"}),
        named=None if token == ROLE_ASSIGNMENT or api.always else api.last,
        fixed=frozenset({*api.parameters, NEVER_CHANGED}),
        needs=lambda inputs, config: above(identify(inputs, config)),
    )


def named(token: str, given: Properties) -> Properties:
    """Add the name of a role assignment, derived from its scope, principal and role. Other types do not change."""
    if token != ROLE_ASSIGNMENT:
        return given
    name = outputs.unique(given["scope"], given["principalId"], given["roleDefinitionId"])
    return {"roleAssignmentName": name, **given}


def problems(token: str, api: Api, given: Properties) -> Iterator[Problem]:
    path = {name: given[name] for name in api.parameters if name in given}
    for name, fixed_value in api.always.items():
        if given.get(name) not in (fixed_value, UNKNOWN):
            yield Problem(name, f"got {given.get(name)!r}; accepted: {fixed_value}")
    if token != ROLE_ASSIGNMENT and UNKNOWN not in path.values():
        try:
            api.identity(path, SUBSCRIPTION)
        except ValueError as error:
            yield Problem("", str(error))
    body = {name: value for name, value in given.items() if name not in api.parameters and name not in api.always}
    yield from checking.check(body, api.model)


def above(identity: str) -> Iterator[str]:
    """Yield the ID of a resource's parent: another resource, or its resource group."""
    owner = identity.rsplit("/", 2)[0]
    head, separator, namespace = owner.rpartition("/providers/")
    if separator and "/" not in namespace:
        owner = head
    owner = owner.removesuffix(IMPLIED)
    if RESOURCE.fullmatch(owner):
        yield owner
