"""Serve Pulumi's provider protocol for the resources in `kinds.py`."""

import os
import secrets
import threading
from collections.abc import Iterator
from concurrent import futures
from contextlib import contextmanager, suppress
from typing import Any, Final

import grpc
from google.protobuf import empty_pb2, struct_pb2
from pulumi.runtime.proto import engine_pb2, engine_pb2_grpc, plugin_pb2, provider_pb2, provider_pb2_grpc

from kube_ha.hosts.provider.kinds import KINDS, Kind
from kube_ha.hosts.ssh import HostError
from kube_ha.hosts.waiting import Reporter
from kube_ha.local.provider.interrupts import Interrupts
from kube_ha.local.provider.lifetime import wait_for_engine_exit
from kube_ha.local.provider.properties import UNKNOWN_TEXT, merge_properties, to_dict
from kube_ha.node.agent.cloud import CloudError
from kube_ha.places import adapt_commands

VERSION: Final = "0.1.0"
THREADS: Final = 64

Context = grpc.ServicerContext


class HostsProvider(provider_pb2_grpc.ResourceProviderServicer):
    def __init__(self, engine_address: str) -> None:
        self._engine = engine_pb2_grpc.EngineStub(grpc.insecure_channel(engine_address))
        self._cancelled = threading.Event()

    def Handshake(self, request: Any, context: Context) -> Any:
        return provider_pb2.ProviderHandshakeResponse(accept_secrets=True)

    def GetPluginInfo(self, request: Any, context: Context) -> Any:
        return plugin_pb2.PluginInfo(version=VERSION)

    def GetSchema(self, request: Any, context: Context) -> Any:
        return provider_pb2.GetSchemaResponse(schema=f'{{"name": "hosts", "version": "{VERSION}"}}')

    def CheckConfig(self, request: Any, context: Context) -> Any:
        return provider_pb2.CheckResponse(inputs=request.news)

    def DiffConfig(self, request: Any, context: Context) -> Any:
        return provider_pb2.DiffResponse(changes=provider_pb2.DiffResponse.DIFF_NONE)

    def Configure(self, request: Any, context: Context) -> Any:
        return provider_pb2.ConfigureResponse(acceptSecrets=True, supportsPreview=True)

    def Cancel(self, request: Any, context: Context) -> Any:
        self._cancelled.set()
        return empty_pb2.Empty()

    def Check(self, request: Any, context: Context) -> Any:
        # The program checks all hosts together, before it registers any resource.
        return provider_pb2.CheckResponse(inputs=request.news)

    def Diff(self, request: Any, context: Context) -> Any:
        kind, old, new = kind_of(request.urn), to_dict(request.old_inputs), to_dict(request.news)
        names = sorted(name for name in {*old, *new} - {*kind.ignored} if old.get(name) != new.get(name))
        with self._operation(request.urn, context):
            if not names and kind.is_missing(new):
                names = ["release"]
        return provider_pb2.DiffResponse(
            changes=provider_pb2.DiffResponse.DIFF_SOME if names else provider_pb2.DiffResponse.DIFF_NONE,
            diffs=names,
            replaces=[name for name in names if name in kind.replacing],
            # Two hosts must never act under one name.
            deleteBeforeReplace=True,
        )

    def Create(self, request: Any, context: Context) -> Any:
        outputs = self._apply(request, request.properties, None, context)
        return provider_pb2.CreateResponse(id="" if request.preview else secrets.token_hex(8), properties=outputs)

    def Update(self, request: Any, context: Context) -> Any:
        return provider_pb2.UpdateResponse(
            properties=self._apply(request, request.news, to_dict(request.old_inputs), context)
        )

    def Read(self, request: Any, context: Context) -> Any:
        # `Diff` looks at the host in every update, so a refresh has nothing to add.
        return provider_pb2.ReadResponse(id=request.id, properties=request.properties, inputs=request.inputs)

    def Delete(self, request: Any, context: Context) -> Any:
        with self._operation(request.urn, context) as reporter:
            kind_of(request.urn).delete(to_dict(request.old_inputs), reporter)
        return empty_pb2.Empty()

    def _apply(
        self, request: Any, inputs: struct_pb2.Struct, old: dict[str, Any] | None, context: Context
    ) -> struct_pb2.Struct:
        outputs = {"revision": UNKNOWN_TEXT}
        if not request.preview:
            with self._operation(request.urn, context) as reporter:
                outputs = kind_of(request.urn).apply(to_dict(inputs), old, reporter)
        return merge_properties(inputs, outputs)

    @contextmanager
    def _operation(self, urn: str, context: Context) -> Iterator[Reporter]:
        def log(severity: Any, text: str) -> None:
            with suppress(grpc.RpcError):
                is_progress = severity == engine_pb2.INFO
                self._engine.Log(engine_pb2.LogRequest(severity=severity, message=text, urn=urn, ephemeral=is_progress))

        try:
            yield Reporter(
                progress=lambda text: log(engine_pb2.INFO, text),
                warn=lambda text: log(engine_pb2.WARNING, text),
                cancelled=self._cancelled,
            )
        except (HostError, CloudError) as error:
            context.abort(grpc.StatusCode.UNKNOWN, adapt_commands(str(error)))


def kind_of(urn: str) -> Kind:
    return KINDS[urn.split("::")[2].rpartition(":")[2]]


def serve(engine_address: str) -> None:
    """Print the plugin's port, and serve requests until a signal arrives or the engine exits."""
    server = grpc.server(futures.ThreadPoolExecutor(THREADS))
    provider_pb2_grpc.add_ResourceProviderServicer_to_server(HostsProvider(engine_address), server)
    port = server.add_insecure_port("127.0.0.1:0")
    interrupts = Interrupts()
    server.start()
    print(port, flush=True)
    wait_for_engine_exit(engine_address, interrupts.wait)
    os._exit(0)
