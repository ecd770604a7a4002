"""A mock provider for clouds that have no emulator.

It validates resource properties against the cloud's published API specification and records the resources in a ledger.
"""

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any

import grpc
from google.protobuf import empty_pb2
from pulumi.runtime.proto import provider_pb2

from kube_ha.offline.plugins.messages import to_dict, to_struct
from kube_ha.offline.plugins.mock_provider import (
    Plugin,
    Properties,
    changed_inputs,
    diff_response,
    invoke_response,
    require_supported,
    with_name,
)
from tests.emulation.providers.failures import PartlyCreatedError
from tests.emulation.providers.ledger import Ledger, LedgerError

Config = Mapping[str, str]
"""Provider configuration, with keys that omit the package prefix. Values that are not strings are JSON-encoded."""


@dataclass(frozen=True)
class Problem:
    """A property value that the cloud would reject."""

    path: str
    """Property path, such as `nodeConfig.diskType`."""
    reason: str


@dataclass(frozen=True, kw_only=True)
class Kind:
    checked_against: str
    """Description of the API specification that is used, for the report of an emulated run."""
    check: Callable[[Properties], Iterable[Problem]]
    """Function that returns all problems with the inputs. Some input values may be unknown."""
    identify: Callable[[Properties, Config], str]
    """Function that returns the resource ID that the cloud would assign."""
    outputs: Callable[[str, Properties, Config], Properties] = lambda identity, inputs, config: {}
    """Deterministic function that returns the additional outputs, given the ID, inputs and configuration."""
    named: str | None = "name"
    """Property that gets a generated name if the program does not set it."""
    fixed: frozenset[str] = frozenset()
    """Immutable properties. Changing one of them replaces the resource."""
    needs: Callable[[Properties, Config], Iterable[str]] = lambda inputs, config: ()
    """Function that returns the IDs of required resources that the inputs do not refer to by a full ID."""
    guarded: Callable[[Properties], str] = lambda state: ""
    """Function that returns why the resource cannot be deleted, or an empty string if it can."""
    saved_if_rejected: bool = False
    """Whether the provider saves the resource in the state although the cloud rejected its creation."""


@dataclass(frozen=True, kw_only=True)
class Package:
    name: str
    """Pulumi package name, such as `azure-native`."""
    version: str
    """SDK version to report. The SDK warns if the plugin is older."""
    kinds: Mapping[str, Kind]
    lookups: Mapping[str, Callable[[Properties, Config], Properties]] = field(default_factory=dict)
    auto_name: Callable[[str], str]
    """Function that generates a physical name from a logical resource name."""
    refers_to: Callable[[str], str | None]
    """Function that returns the resource ID that a string refers to, or None if the string is not a reference."""


class SpecMockProvider(Plugin):
    """A mock provider that rejects invalid properties, references to missing resources, and unsupported types."""

    refusals = (LedgerError, ValueError)

    def __init__(self, package: Package) -> None:
        super().__init__(package.version)
        self.package = package

    def Check(self, request: Any, context: grpc.ServicerContext) -> Any:
        kind = self.kind(request.type, context)
        inputs = with_name(request, kind.named, self.package.auto_name)
        failures = [
            provider_pb2.CheckFailure(property=problem.path, reason=problem.reason)
            for problem in kind.check(user_properties(inputs))
        ]
        return provider_pb2.CheckResponse(inputs=inputs, failures=failures)

    def Diff(self, request: Any, context: grpc.ServicerContext) -> Any:
        kind, names = self.kind(request.type, context), changed_inputs(request)
        return diff_response(names, replaces=[name for name in names if name in kind.fixed])

    def Create(self, request: Any, context: grpc.ServicerContext) -> Any:
        kind, inputs = self.kind(request.type, context), user_properties(request.properties)
        if request.preview:
            return provider_pb2.CreateResponse(properties=request.properties)

        def create() -> tuple[str, Properties]:
            ledger = Ledger.from_environment()
            identity = kind.identify(inputs, self.config)
            try:
                ledger.require_existing([*self.references(inputs), *kind.needs(inputs, self.config)])
            except LedgerError as error:
                if kind.saved_if_rejected:
                    raise PartlyCreatedError(identity, str(error)) from error
                raise
            state = {**inputs, **kind.outputs(identity, inputs, self.config)}
            ledger.add(identity, request.type, state)
            return identity, state

        identity, state = self.run_or_abort(context, create)
        return provider_pb2.CreateResponse(id=identity, properties=to_struct(state))

    def Update(self, request: Any, context: grpc.ServicerContext) -> Any:
        kind, inputs = self.kind(request.type, context), user_properties(request.news)
        state = {**inputs, **kind.outputs(request.id, inputs, self.config)}

        def change() -> None:
            ledger = Ledger.from_environment()
            ledger.require_existing(self.references(inputs))
            ledger.change(request.id, request.type, state)

        if not request.preview:
            self.run_or_abort(context, change)
        return provider_pb2.UpdateResponse(properties=to_struct(state))

    def Read(self, request: Any, context: grpc.ServicerContext) -> Any:
        self.kind(request.type, context)
        if self.run_or_abort(context, lambda: Ledger.from_environment().find(request.id, request.type)) is None:
            return provider_pb2.ReadResponse()
        return provider_pb2.ReadResponse(id=request.id, properties=request.properties, inputs=request.inputs)

    def Delete(self, request: Any, context: grpc.ServicerContext) -> Any:
        kind = self.kind(request.type, context)

        def remove() -> None:
            if reason := kind.guarded(to_dict(request.properties)):
                raise LedgerError(f"{request.id}: {reason}")
            Ledger.from_environment().remove(request.id, request.type)

        self.run_or_abort(context, remove)
        return empty_pb2.Empty()

    def Invoke(self, request: Any, context: grpc.ServicerContext) -> Any:
        lookup = require_supported(
            self.package.lookups, request.tok, context, "not supported by the mock provider. Supported functions:"
        )
        return invoke_response(self.run_or_abort(context, lambda: lookup(to_dict(request.args), self.config)))

    def kind(self, token: str, context: grpc.ServicerContext) -> Kind:
        return require_supported(
            self.package.kinds, token, context, "cannot be validated by the mock provider. Supported types:"
        )

    def references(self, value: Any) -> Iterable[str]:
        """Return the resource IDs that the strings in a nested value refer to."""
        match value:
            case dict():
                return [identity for item in value.values() for identity in self.references(item)]
            case list():
                return [identity for item in value for identity in self.references(item)]
            case str() if reference := self.package.refers_to(value):
                return [reference]
        return []


def user_properties(properties: Any) -> dict[str, Any]:
    return {name: value for name, value in to_dict(properties).items() if name[:2] != "__"}
