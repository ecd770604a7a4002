"""Builds a program without an engine, and remembers what it registered: also what mocks alone do not show."""

import asyncio
import json
from collections.abc import Callable, Iterable
from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import Any
from unittest import mock

import pulumi
from google.protobuf import json_format
from google.protobuf.struct_pb2 import Struct
from pulumi.runtime.mocks import MockMonitor, MockResourceArgs, Mocks, set_mocks
from pulumi.runtime.proto import resource_pb2, source_pb2
from pulumi.runtime.rpc import _special_secret_sig, _special_sig_key

from tests.support.agent.authorities import authority_secret, public_key

KNOWN_ONLY_AFTER_CREATION = {
    "random:index/randomId:RandomId": {"hex": "0123456789abcdef"},
    "random:index/randomBytes:RandomBytes": {"base64": "a2V5"},
    "random:index/randomPassword:RandomPassword": {"result": "abcdef"},
    "tls:index/privateKey:PrivateKey": {"privateKeyPem": "PRIVATE", "publicKeyPem": public_key()},
    # A real one: workers are told the hash of its key.
    "tls:index/selfSignedCert:SelfSignedCert": {"certPem": json.loads(authority_secret("test"))["certificate"]},
    "tls:index/certRequest:CertRequest": {"certRequestPem": "REQUEST"},
    "tls:index/locallySignedCert:LocallySignedCert": {"certPem": "CERTIFICATE"},
    "local:index:MachineGroup": {"template": "f" * 64},
    "local:index:Bucket": {"url": "http://169.254.169.254/v1/buckets/b"},
}


@dataclass(frozen=True)
class Registration:
    """A resource as the program asked for it."""

    type: str
    name: str
    parent: str
    protect: bool
    custom: bool
    inputs: dict[str, Any]
    dependencies: tuple[str, ...] = ()
    """URNs of what it waits for."""
    retain_on_delete: bool = False
    provider: str = ""
    """Reference of the provider that makes it; empty for the package's default."""
    outputs: dict[str, Any] = field(default_factory=dict)
    """What a component registers of itself."""
    secret_outputs: set[str] = field(default_factory=set)
    ignore_changes: tuple[str, ...] = ()
    outlives: bool = False
    """Whether it stays when the stack goes: a child that says nothing does as its parent."""
    request: Any = field(default=None, compare=False, repr=False)
    """What the engine would get: all options, and inputs without what the cloud answers."""


class Outputs(Mocks):
    """A cloud that answers with the inputs and what is known only after a creation."""

    def new_resource(self, args: MockResourceArgs) -> tuple[str, dict[str, Any]]:
        return f"{args.name}-id", {**args.inputs, **KNOWN_ONLY_AFTER_CREATION.get(args.typ, {})}

    def call(self, args: Any) -> tuple[dict[Any, Any], list[tuple[str, str]] | None]:
        return {}, None


class Recorder(MockMonitor):
    """Keeps every registration."""

    def __init__(self, mocks: Mocks) -> None:
        super().__init__(mocks)
        self.registrations: list[Registration] = []
        self.by_urn: dict[str, Registration] = {}

    def Invoke(self, request: Any) -> Any:
        if request.tok != "pulumi:pulumi:readStackResourceOutputs":
            return super().Invoke(request)
        # The engine answers this call itself. The stack is new, so it has no resources.
        return resource_pb2.ResourceInvokeResponse(**{"return": json_format.ParseDict({"outputs": {}}, Struct())})

    def RegisterResource(self, request: Any) -> Any:
        response = super().RegisterResource(request)  # type: ignore[no-untyped-call]
        state = self.resources[response.urn].state if response.urn in self.resources else {}
        parent = self.by_urn.get(request.parent)
        said = request.retainOnDelete if request.HasField("retainOnDelete") else None
        registration = Registration(
            request.type,
            request.name,
            request.parent,
            request.protect,
            request.custom,
            state,
            tuple(request.dependencies),
            request.retainOnDelete,
            request.provider,
            ignore_changes=tuple(request.ignoreChanges),
            outlives=bool(parent and parent.outlives) if said is None else said,
            request=request,
        )
        self.registrations.append(registration)
        self.by_urn[response.urn] = registration
        return response

    def RegisterResourceOutputs(self, request: Any) -> Any:
        registration = self.by_urn.get(request.urn)  # the stack itself has none
        if registration:
            for name, value in json_format.MessageToDict(request.outputs).items():
                secret = isinstance(value, dict) and value.get(_special_sig_key) == _special_secret_sig
                registration.outputs[name] = value["value"] if secret else value
                if secret:
                    registration.secret_outputs.add(name)
        return super().RegisterResourceOutputs(request)  # type: ignore[no-untyped-call]


@contextmanager
def without_unused_sdk_work():
    """Leave out two things that take most of the SDK's time and that no mock reads.

    The SDK sends a Python stack trace with every resource. It also computes a URN for every alias, in case the engine
    is too old to do that; Azure's resources have an alias for each API version. The aliases themselves are still sent.
    """
    with (
        mock.patch("pulumi.runtime.resource._get_stack_trace", source_pb2.StackTrace),
        mock.patch("pulumi.resource.collapse_alias_to_urn", lambda *_: None),
    ):
        yield


def build(
    program: Callable[[], Any], stack: str, *, preview: bool = False, mocks: Mocks | None = None
) -> list[Registration]:
    """Everything that `program` registers; its outputs are awaited, in an event loop of its own."""
    mocks = mocks or Outputs()
    recorder = Recorder(mocks)
    loop = asyncio.new_event_loop()
    asyncio.set_event_loop(loop)
    try:
        set_mocks(mocks, project="kube-ha", stack=stack, preview=preview, monitor=recorder)

        with without_unused_sdk_work():
            pulumi.runtime.test(program)()
    finally:
        loop.close()
    # The stack itself is registered when the loop gets to it, which may be never: no program asks for it.
    return [one for one in recorder.registrations if one.type != "pulumi:pulumi:Stack"]


def of_type(found: Iterable[Registration], kind: str) -> dict[str, Registration]:
    """Resources, not components, by name; `kind` is the end of their type: `Group`, or `autoscaling/group:Group`."""
    return {one.name: one for one in found if one.custom and one.type.endswith(f":{kind}")}


def inputs_of(found: Iterable[Registration], kind: str) -> dict[str, dict[str, Any]]:
    """The inputs of the same."""
    return {name: one.inputs for name, one in of_type(found, kind).items()}


def only(found: Iterable[Registration], kind: str) -> Registration:
    """The resource of a type of which there is one."""
    (one,) = of_type(found, kind).values()
    return one


def plane(found: Iterable[Registration]) -> Registration:
    """The component of the control plane."""
    (one,) = (one for one in found if one.type.endswith(":ControlPlane"))
    return one


def value(given: Any, path: str) -> Any:
    """What is at a path among inputs, such as `pools.0.count`, or None."""
    for part in path.split("."):
        given = given[int(part)] if part.isdigit() else given.get(part)
        if given is None:
            return None
    return given
