"""Base classes for mock providers, which replace official provider plugins that cannot be downloaded.

The official plugin is always preferred. A mock provider implements only the resource types that kube-ha uses, and
rejects all others. It keeps the official property names, so a stack's state can later move to the official plugin.
"""

import secrets
import sys
import time
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any, Final

import grpc
from google.protobuf import empty_pb2, json_format, struct_pb2
from pulumi.runtime.proto import provider_pb2, provider_pb2_grpc

from kube_ha.offline.plugins.messages import to_struct
from kube_ha.plugins.properties import UNKNOWN_TEXT
from kube_ha.plugins.server import Provider, diff_response, serve_until_stopped, unchanged_read

UNKNOWN: Final = UNKNOWN_TEXT

Properties = Mapping[str, Any]


@dataclass(frozen=True)
class Kind:
    inputs: frozenset[str]
    """Names of the supported input properties."""
    make: Callable[[Properties], Properties]
    """Function that computes a new resource's outputs from its inputs. It must return `id`, and need not repeat inputs.
    """
    expired: Callable[[Properties], bool] = lambda state: False
    """Function that returns whether a resource with these outputs must be recreated."""


class Plugin(Provider):
    """Base class of all mock providers.

    `version` must be the version of the provider's Python SDK, because the SDK warns if the plugin is older.
    """

    refusals: tuple[type[Exception], ...] = ()
    """Exception types with which the mock cloud rejects a request."""

    def __init__(self, version: str) -> None:
        super().__init__(version)
        self.config: dict[str, str] = {}
        """Provider configuration, with keys that omit the package prefix. Non-string values are JSON-encoded."""

    def Handshake(self, request: Any, context: grpc.ServicerContext) -> Any:
        return provider_pb2.ProviderHandshakeResponse()

    def DiffConfig(self, request: Any, context: grpc.ServicerContext) -> Any:
        return diff_response(changed_inputs(request))

    def Configure(self, request: Any, context: grpc.ServicerContext) -> Any:
        self.config = {name.rsplit(":", 1)[1]: value for name, value in request.variables.items()}
        return provider_pb2.ConfigureResponse(supportsPreview=True)

    def run_or_abort(self, context: grpc.ServicerContext, action: Callable[[], Any]) -> Any:
        """Run `action` and return its result. If the mock cloud rejects the request, fail the gRPC call with that
        error.
        """
        try:
            return action()
        except self.refusals as error:
            context.abort(grpc.StatusCode.INVALID_ARGUMENT, str(error))


def require_supported[Entry](
    known: Mapping[str, Entry], token: str, context: grpc.ServicerContext, message: str
) -> Entry:
    """Return `known[token]` for a Pulumi type or function token.

    If the token is unknown, fail the gRPC call with `message` and the list of supported tokens.
    """
    if token not in known:
        context.abort(grpc.StatusCode.UNIMPLEMENTED, f"{token}: {message} {', '.join(sorted(known))}")
    return known[token]


def changed_inputs(request: Any) -> list[str]:
    """Return the names of the changed inputs in a Diff request, without ignored and SDK-internal properties."""
    old, new, ignored = request.old_inputs.fields, request.news.fields, set(request.ignoreChanges)
    return sorted(
        name for name in {*old, *new} if old.get(name) != new.get(name) and name not in ignored and name[:2] != "__"
    )


def unsupported_properties(inputs: struct_pb2.Struct, accepted: frozenset[str]) -> list[provider_pb2.CheckFailure]:
    """Return a check failure for each property that the mock provider does not support."""
    return [
        provider_pb2.CheckFailure(
            property=name,
            reason=f"the mock provider does not support this property. It supports: {', '.join(sorted(accepted))}",
        )
        for name in inputs.fields
        if name not in accepted and not name.startswith("__")
    ]


def auto_name(name: str) -> str:
    """Return the logical name plus seven random hex digits, as Terraform-bridged providers do."""
    return f"{name}-{secrets.token_hex(4)[:7]}"


def with_name(request: Any, name_property: str | None, auto_name: Callable[[str], str]) -> struct_pb2.Struct:
    """Return the inputs of a Pulumi Check request, with the resource's name filled in.

    `name_property` is the input that holds the name. If it is not set, an existing resource keeps its previous name. A
    new resource gets a name from `auto_name`.
    """
    inputs = struct_pb2.Struct()
    inputs.CopyFrom(request.news)
    if name_property and name_property not in inputs.fields:
        old = request.olds.fields.get(name_property)
        inputs[name_property] = old.string_value if old else auto_name(request.urn.rsplit("::", 1)[1])
    return inputs


def invoke_response(properties: Properties) -> provider_pb2.InvokeResponse:
    response = provider_pb2.InvokeResponse()
    getattr(response, "return").CopyFrom(to_struct(properties))  # `return` is a Python keyword.
    return response


class MockProvider(Plugin):
    """A mock provider that replaces a resource on every change. `kinds` maps each type token to its implementation."""

    def __init__(self, version: str, kinds: Mapping[str, Kind]) -> None:
        super().__init__(version)
        self.kinds = kinds

    def Check(self, request: Any, context: grpc.ServicerContext) -> Any:
        kind = require_supported(self.kinds, request.type, context, "accepted:")
        return provider_pb2.CheckResponse(
            inputs=request.news, failures=unsupported_properties(request.news, kind.inputs)
        )

    def Diff(self, request: Any, context: grpc.ServicerContext) -> Any:
        names = changed_inputs(request)
        if not names and self.kinds[request.type].expired(json_format.MessageToDict(request.olds)):
            names = ["readyForRenewal"]
        return diff_response(names, replaces=names)

    def Create(self, request: Any, context: grpc.ServicerContext) -> Any:
        inputs = json_format.MessageToDict(request.properties)
        if request.preview:
            return provider_pb2.CreateResponse(properties=request.properties)
        try:
            outputs = dict(self.kinds[request.type].make(inputs))
        except ValueError as error:
            context.abort(grpc.StatusCode.INVALID_ARGUMENT, f"{request.type}: {error}")
            raise AssertionError from error
        identity = str(outputs.pop("id"))
        return provider_pb2.CreateResponse(id=identity, properties=to_struct({**inputs, **outputs}))

    def Read(self, request: Any, context: grpc.ServicerContext) -> Any:
        return unchanged_read(request)

    def Delete(self, request: Any, context: grpc.ServicerContext) -> Any:
        return empty_pb2.Empty()


def serve(provider: provider_pb2_grpc.ResourceProviderServicer) -> None:
    """Print the port, as the plugin protocol requires, and serve until the engine stops the plugin or exits."""
    engine_address = next(argument for argument in sys.argv[1:] if not argument.startswith("-"))
    serve_until_stopped(provider, engine_address, 8, time.sleep)
