"""The resource types and functions of the mock azure-native provider."""

import re
import secrets
from collections.abc import Iterator
from typing import Any, Final

from kube_ha.offline.plugins.mock_provider import UNKNOWN, Properties
from tests.emulation.providers.azure_native import defaults, outputs, validation
from tests.emulation.providers.azure_native.api import Api
from tests.emulation.providers.azure_native.kinds import TYPES
from tests.emulation.providers.azure_native.lookups import LOOKUPS, SUBSCRIPTION
from tests.emulation.providers.published import Config, Kind, Package, Problem

NAME: Final = "azure-native"

RESOURCE: Final = re.compile(r"/subscriptions/[^/\s]+/resource[gG]roups/[^\s]+")
"""Pattern for the ID of a resource that a user created. Built-in roles have no resource group and do not match."""

ROLE_ASSIGNMENT: Final = "authorization:RoleAssignment"
IMMUTABLE_PROPERTY: Final = "location"
REPLACED_FOR: Final = {
    ROLE_ASSIGNMENT: ("principalId", "scope"),
    "containerservice:AgentPool": ("gpuInstanceProfile", "vmSize"),
    "containerservice:ManagedCluster": (
        *("diskEncryptionSetID", "dnsPrefix", "fqdnSubdomain", "linuxProfile", "nodeResourceGroup", "windowsProfile"),
        *("serviceCidr", "serviceCidrs", "dnsServiceIP", "podCidr", "podCidrs", "ipFamilies", "outboundType"),
        *("networkMode", "networkPlugin", "networkPluginMode", "networkDataplane", "networkPolicy"),
    ),
    "storage:StorageAccount": ("isHnsEnabled",),
}
"""Other properties, at any depth, whose change replaces a resource (pulumi-azure-native, gen/replacement.go)."""
IMPLICIT_BLOB_SERVICE: Final = "/blobServices/default"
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

    type_outputs = outputs.TYPE_OUTPUTS.get(token)

    def identify(inputs: Properties, config: Config) -> str:
        identity = api.identity(with_assignment_name(token, inputs), config.get("subscriptionId", SUBSCRIPTION))
        return outputs.reported_id(identity)

    def build_outputs(identity: str, inputs: Properties, config: Config) -> dict[str, Any]:
        filled_in = defaults.filled_in(token, inputs)
        computed = type_outputs(identity, {**inputs, **filled_in}) if type_outputs else {}
        return {**filled_in, **outputs.common(identity, inputs), **computed}

    return Kind(
        checked_against=api.sdk_description,
        check=lambda inputs: problems(token, api, inputs),
        identify=identify,
        outputs=build_outputs,
        named=None if token == ROLE_ASSIGNMENT or api.fixed_properties else api.name_property,
        fixed=frozenset({*api.parameters, IMMUTABLE_PROPERTY, *REPLACED_FOR.get(token, ())}),
        needs=lambda inputs, config: parent_ids(identify(inputs, config)),
    )


def with_assignment_name(token: str, inputs: Properties) -> Properties:
    """Add the name of a role assignment, derived from its scope, principal and role. Other types do not change."""
    if token != ROLE_ASSIGNMENT:
        return inputs
    name = outputs.stable_uuid(inputs["scope"], inputs["principalId"], inputs["roleDefinitionId"])
    return {"roleAssignmentName": name, **inputs}


def problems(token: str, api: Api, inputs: Properties) -> Iterator[Problem]:
    path = {name: inputs[name] for name in api.parameters if name in inputs}
    for name, fixed_value in api.fixed_properties.items():
        if inputs.get(name) not in (fixed_value, UNKNOWN):
            yield Problem(name, f"got {inputs.get(name)!r}; accepted: {fixed_value}")
    if token != ROLE_ASSIGNMENT and UNKNOWN not in path.values():
        try:
            api.identity(path, SUBSCRIPTION)
        except ValueError as error:
            yield Problem("", str(error))
    body = {
        name: value for name, value in inputs.items() if name not in api.parameters and name not in api.fixed_properties
    }
    yield from validation.check(body, api.model)


def parent_ids(identity: str) -> Iterator[str]:
    """Yield the ID of a resource's parent: another resource, or its resource group."""
    owner = identity.rsplit("/", 2)[0]
    head, separator, namespace = owner.rpartition("/providers/")
    if separator and "/" not in namespace:
        owner = head
    owner = owner.removesuffix(IMPLICIT_BLOB_SERVICE)
    if RESOURCE.fullmatch(owner):
        yield owner
