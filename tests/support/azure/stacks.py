"""Build the example AKS stacks with Pulumi mocks that respond like the mock provider."""

from collections.abc import Mapping
from dataclasses import dataclass
from functools import cache
from typing import Any, Final

from pulumi.runtime.mocks import MockCallArgs, MockResourceArgs

from kube_ha.settings.stack import Settings
from tests.emulation.providers.azure_native.lookups import client, kubeconfigs
from tests.emulation.providers.azure_native.package import package
from tests.emulation.providers.published import Kind
from tests.support.program.recorder import Outputs, Registration, build
from tests.support.program.stacks import program, settings_of

NAMES: Final = ("dev-aks", "small-aks", "prod-aks")
HIGHLY_AVAILABLE: Final = ("small-aks", "prod-aks")


@cache
def supported_types() -> Mapping[str, Kind]:
    """Return the resource types of the mock provider. Loading the Azure SDKs takes a second or more."""
    return package("0").kinds


@dataclass(frozen=True)
class RecordedResource:
    """A resource as the Azure provider receives it."""

    type: str
    name: str
    inputs: dict[str, Any]
    identity: str


class Azure(Outputs):
    """Pulumi mocks for Azure that record every resource."""

    def __init__(self) -> None:
        self.asked: list[RecordedResource] = []

    def new_resource(self, args: MockResourceArgs) -> tuple[str, dict[str, Any]]:
        kind = supported_types().get(args.typ)
        if kind is None:
            return super().new_resource(args)
        given = dict(args.inputs)
        self_named = {kind.named: given.get(kind.named, f"{args.name}1a2b3c4d")} if kind.named else {}
        identity = kind.identify({**given, **self_named}, {})
        self.asked.append(RecordedResource(args.typ.removeprefix("azure-native:"), args.name, given, identity))
        return identity, {**given, **kind.outputs(identity, {**given, **self_named}, {})}

    def call(self, args: MockCallArgs) -> Any:
        if args.token.endswith(":getClientConfig"):
            return client({}, {})
        return kubeconfigs("cluster", "cluster.example.com")


def register(
    stack: str, settings: Settings | None, *, preview: bool = False, cloud: Azure | None = None
) -> list[Registration]:
    """Return the resources that a stack registers with these settings."""
    return build(lambda: program(stack, settings), stack, preview=preview, mocks=cloud or Azure())


def record_resources(stack: str, **changes: Any) -> list[RecordedResource]:
    """Return the Azure resources of a stack with these changes to its settings."""
    cloud = Azure()
    register(stack, settings_of(stack, **changes), cloud=cloud)
    return cloud.asked


@cache
def example_resources(stack: str) -> list[RecordedResource]:
    """Return the Azure resources of an example stack."""
    return record_resources(stack)


@cache
def built(stack: str) -> list[Registration]:
    """Return the resources that an example stack registers."""
    return register(stack, None)


def of(stack: str, kind: str) -> dict[str, dict[str, Any]]:
    """Return the inputs of the resources of a type, such as `network:Subnet`, by name."""
    return inputs(example_resources(stack), kind)


def inputs(found: list[RecordedResource], kind: str) -> dict[str, dict[str, Any]]:
    return {resource.name: resource.inputs for resource in found if resource.type == kind}


def cluster(stack: str, **changes: Any) -> dict[str, Any]:
    """Return the inputs of the managed cluster."""
    (only,) = inputs(
        record_resources(stack, **changes) if changes else example_resources(stack), "containerservice:ManagedCluster"
    ).values()
    return only
