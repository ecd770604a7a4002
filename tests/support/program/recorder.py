"""Runs a program without the engine and records its resources, including options that Pulumi mocks do not expose."""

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

from kube_ha.pulumi_sdk import set_root_resource
from kube_ha.testing.running import ignore_copies_of_error
from tests.support.agent.cas import ca_secret, public_key

KNOWN_ONLY_AFTER_CREATION = {
    "random:index/randomId:RandomId": {"hex": "0123456789abcdef"},
    "random:index/randomBytes:RandomBytes": {"base64": "a2V5"},
    "random:index/randomPassword:RandomPassword": {"result": "abcdef"},
    "tls:index/privateKey:PrivateKey": {"privateKeyPem": "PRIVATE", "publicKeyPem": public_key()},
    # This certificate must be real, because workers receive the hash of its public key.
    "tls:index/selfSignedCert:SelfSignedCert": {"certPem": json.loads(ca_secret("test"))["certificate"]},
    "tls:index/certRequest:CertRequest": {"certRequestPem": "REQUEST"},
    "tls:index/locallySignedCert:LocallySignedCert": {"certPem": "CERTIFICATE"},
    "local:index:MachineGroup": {"template": "f" * 64},
    "local:index:Bucket": {"url": "http://169.254.169.254/v1/buckets/b"},
}


@dataclass(frozen=True)
class Registration:
    """Resource as the program registered it."""

    type: str
    name: str
    parent: str
    protect: bool
    custom: bool
    inputs: dict[str, Any]
    dependencies: tuple[str, ...] = ()
    """URNs of the resource's dependencies."""
    retain_on_delete: bool = False
    provider: str = ""
    """Provider reference. Empty for the default provider."""
    outputs: dict[str, Any] = field(default_factory=dict)
    """Outputs that a component registered."""
    secret_outputs: set[str] = field(default_factory=set)
    ignore_changes: tuple[str, ...] = ()
    outlives: bool = False
    """Effective retainOnDelete option. A child that does not set the option inherits it from its parent."""
    request: Any = field(default=None, compare=False, repr=False)
    """Raw registration request, with all options and without the mocked outputs."""


class Outputs(Mocks):
    """Mocks that return the inputs plus the outputs that are known only after creation."""

    def new_resource(self, args: MockResourceArgs) -> tuple[str, dict[str, Any]]:
        return f"{args.name}-id", {**args.inputs, **KNOWN_ONLY_AFTER_CREATION.get(args.typ, {})}

    def call(self, args: Any) -> tuple[dict[Any, Any], list[tuple[str, str]] | None]:
        return {}, None


class Recorder(MockMonitor):
    """Mock monitor that records every registration."""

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
        retain = request.retainOnDelete if request.HasField("retainOnDelete") else None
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
            outlives=bool(parent and parent.outlives) if retain is None else retain,
            request=request,
        )
        self.registrations.append(registration)
        self.by_urn[response.urn] = registration
        return response

    def RegisterResourceOutputs(self, request: Any) -> Any:
        registration = self.by_urn.get(request.urn)  # None for the root stack resource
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
    """Run `program` in a new event loop, await its outputs and return its registrations."""
    mocks = mocks or Outputs()
    recorder = Recorder(mocks)
    loop = asyncio.new_event_loop()
    asyncio.set_event_loop(loop)
    try:
        # Otherwise the SDK keeps the root resource of an earlier test.
        set_root_resource(None)
        set_mocks(mocks, project="kube-ha", stack=stack, preview=preview, monitor=recorder)

        with without_unused_sdk_work():
            pulumi.runtime.test(program)()
    except BaseException:
        ignore_copies_of_error(loop)
        raise
    finally:
        loop.close()
    return [resource for resource in recorder.registrations if resource.type != "pulumi:pulumi:Stack"]


def of_type(found: Iterable[Registration], kind: str) -> dict[str, Registration]:
    """Return custom resources by name. `kind` is a type suffix, such as `Group` or `autoscaling/group:Group`."""
    return {resource.name: resource for resource in found if resource.custom and resource.type.endswith(f":{kind}")}


def inputs_of(found: Iterable[Registration], kind: str) -> dict[str, dict[str, Any]]:
    """Return the inputs of the custom resources of a type, by name."""
    return {name: resource.inputs for name, resource in of_type(found, kind).items()}


def only(found: Iterable[Registration], kind: str) -> Registration:
    """Return the only resource of a type."""
    (resource,) = of_type(found, kind).values()
    return resource


def plane(found: Iterable[Registration]) -> Registration:
    """Return the control plane component."""
    (resource,) = (resource for resource in found if resource.type.endswith(":ControlPlane"))
    return resource


def value(given: Any, path: str) -> Any:
    """Return the value at a dotted path, such as `pools.0.count`, or None."""
    for part in path.split("."):
        given = given[int(part)] if part.isdigit() else given.get(part)
        if given is None:
            return None
    return given
