"""The parts of Pulumi's engine that its own mocks lack: complete and unique URNs, and transforms."""

import threading
from collections.abc import Iterator
from typing import Any, Final

import grpc
import pulumi
from google.protobuf.empty_pb2 import Empty
from pulumi.runtime.proto import callback_pb2, callback_pb2_grpc, resource_pb2

from kube_ha.pulumi_sdk import MockMonitor, ResourceMonitorStub
from kube_ha.settings.state.saved_settings import STACK
from kube_ha.testing import awsx

OPTIONS: Final = {
    "depends_on": "dependencies",
    "ignore_changes": "ignoreChanges",
    "import": "importId",
    "protect": "protect",
    "provider": "provider",
    "retain_on_delete": "retainOnDelete",
}
"""Maps the name of an option in a transform to its name in a registration."""


class Monitor(MockMonitor, ResourceMonitorStub):
    """The SDK serves a program's transforms on the loopback address, but only to a `ResourceMonitorStub`."""

    def __init__(self, mocks: pulumi.runtime.Mocks) -> None:
        MockMonitor.__init__(self, mocks)
        self.requests: dict[str, Any] = {}
        """The registration of each resource after its transforms, by URN. Parents come before their children."""
        self._lock = threading.Lock()
        self._resource_callbacks: list[Any] = []
        self._invoke_callbacks: list[Any] = []

    def make_urn(self, parent: str, type_: str, name: str) -> str:
        ancestors = parent.split("::")[2] if parent else STACK
        return super().make_urn("", type_ if ancestors == STACK else f"{ancestors}${type_}", name)

    def RegisterResource(self, request: Any) -> Any:
        self._record(request)
        if not request.HasField("protect") and getattr(self.requests.get(request.parent), "protect", False):
            request.protect = True
        for callback in self._transforms_of(request):
            transform(request, callback)
        if request.type == awsx.VPC:
            request.provider = request.providers.get("aws", request.provider)
        return super().RegisterResource(request)

    def ReadResource(self, request: Any) -> Any:
        self._record(request)
        return super().ReadResource(request)

    def Invoke(self, request: Any) -> Any:
        for callback in self._invoke_callbacks:
            options = resource_pb2.TransformInvokeOptions(provider=request.provider)
            message = resource_pb2.TransformInvokeRequest(token=request.tok, args=request.args, options=options)
            response = resource_pb2.TransformInvokeResponse.FromString(call(callback, message))
            request.args.CopyFrom(response.args)
            request.provider = response.options.provider or request.provider
        return super().Invoke(request)

    def RegisterStackTransform(self, request: Any) -> Empty:
        self._resource_callbacks.append(request)
        return Empty()

    def RegisterStackInvokeTransform(self, request: Any) -> Empty:
        self._invoke_callbacks.append(request)
        return Empty()

    def RegisterResourceHook(self, request: Any) -> Empty:
        """Accept a hook. It never runs, because it would act on a resource that does not exist."""
        return Empty()

    RegisterErrorHook = RegisterResourceHook

    def _record(self, request: Any) -> None:
        urn = self.make_urn(request.parent, request.type, request.name)
        with self._lock:
            if self.requests.setdefault(urn, request) is not request:
                raise pulumi.RunError(f"Duplicate resource URN '{urn}'; try giving it a unique name")

    def _transforms_of(self, request: Any) -> Iterator[Any]:
        """Yield the transforms in the engine's order: the resource's, its ancestors', and the stack's."""
        while request is not None:
            yield from getattr(request, "transforms", ())
            request = self.requests.get(request.parent)
        yield from self._resource_callbacks


def transform(request: Any, callback: Any) -> None:
    given = {field.name: value for field, value in request.ListFields()}
    message = resource_pb2.TransformRequest(
        type=request.type,
        name=request.name,
        custom=request.custom,
        parent=request.parent,
        properties=request.object,
        options=resource_pb2.TransformResourceOptions(
            **{key: given[name] for key, name in OPTIONS.items() if name in given}
        ),
    )
    response = resource_pb2.TransformResponse.FromString(call(callback, message))
    request.object.CopyFrom(response.properties)
    if response.HasField("options"):
        for name in OPTIONS.values():
            request.ClearField(name)
        changed = {
            OPTIONS[field.name]: value for field, value in response.options.ListFields() if field.name in OPTIONS
        }
        request.MergeFrom(type(request)(**changed))


def call(callback: Any, message: Any) -> bytes:
    options = [("grpc.enable_http_proxy", 0), ("grpc.max_receive_message_length", -1)]
    request = callback_pb2.CallbackInvokeRequest(token=callback.token, request=message.SerializeToString())
    with grpc.insecure_channel(callback.target, options) as channel:
        try:
            return bytes(callback_pb2_grpc.CallbacksStub(channel).Invoke(request).response)
        except grpc.RpcError as error:
            raise pulumi.RunError(f"a transform failed: {error.details()}") from None
