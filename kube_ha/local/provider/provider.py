"""The Pulumi provider plugin for the local cloud.

It carries out the Pulumi engine's requests by calling the supervisor, the daemon that runs the local machines.
"""

import os
import secrets
import sys
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from typing import Any

import grpc
from google.protobuf import empty_pb2, struct_pb2
from pulumi.runtime.proto import provider_pb2
from pydantic import ValidationError

from kube_ha.local.clients.client import Client, CloudRefusalError, UnreachableError
from kube_ha.local.cloud import specs
from kube_ha.local.cloud.specs import AnySpec, Kind, MachineGroup, Readiness
from kube_ha.local.cloud.state import NoAccessError, Owner
from kube_ha.local.linux.processes import process
from kube_ha.local.provider.differences import changed_properties, replacement_properties, shrink_error
from kube_ha.local.provider.outputs import outputs
from kube_ha.local.provider.preflight import Preflight
from kube_ha.local.provider.waiting import CancelledError, MachineWaiter, WaitError
from kube_ha.places import adapt_commands
from kube_ha.plugins.interrupts import Interrupts
from kube_ha.plugins.properties import UNKNOWN_TEXT, has_unknown, merge_properties, to_dict, to_struct
from kube_ha.plugins.server import (
    Context,
    Provider,
    diff_response,
    empty_schema,
    serve_until_stopped,
    type_name,
    unchanged_read,
)

VERSION = "0.1.0"
THREADS = 64
"""Maximum number of requests from the Pulumi engine that the provider handles at the same time.

It is high because the engine sends all independent requests at once, and each request may wait for machines to boot.
"""

SECRET_PROPERTIES = {Kind.SECRET: "value", Kind.BUCKET_OBJECT: "content"}


class LocalProvider(Provider):
    def __init__(self, engine_address: str, client: Client) -> None:
        super().__init__(VERSION)
        self._client = client
        self._preflight = Preflight(client)
        self._waiting = MachineWaiter(engine_address, client, self.cancelled)
        self._active_operations = 0
        self._lock = threading.Condition()

    # -- the plugin itself ---------------------------------------------------------------------------------------

    def GetSchema(self, request: Any, context: Context) -> Any:
        return empty_schema("local", VERSION)

    def stop(self) -> None:
        """Cancel running operations and wait briefly for them to end.

        The supervisor daemon later deletes any resource whose creation did not finish.
        """
        self.cancelled.set()
        with self._lock:
            self._lock.wait_for(lambda: not self._active_operations, timeout=4)

    # -- resources -----------------------------------------------------------------------------------------------

    def Check(self, request: Any, context: Context) -> Any:
        kind, news = _kind(request.urn), to_dict(request.news)
        with self._operation(context):
            failures = list(self._preflight.failures(request.urn, kind, news))
        too_small = shrink_error(kind, to_dict(request.olds), news)
        if too_small:
            failures.append(("sizeMb", too_small))
        return provider_pb2.CheckResponse(
            inputs=_mark_secrets(kind, request.news),
            failures=[
                provider_pb2.CheckFailure(property=name, reason=adapt_commands(reason)) for name, reason in failures
            ],
        )

    def Diff(self, request: Any, context: Context) -> Any:
        kind, old, new = _kind(request.urn), to_dict(request.old_inputs), to_dict(request.news)
        with self._operation(context):
            self._mark_recorded(request.id)
        ignored = set(request.ignoreChanges)
        names = [name for name in changed_properties(old, new) if name not in ignored]
        replaces = [name for name in replacement_properties(kind, old, new) if name not in ignored]
        # A resource's name is its identity, so the old resource must be deleted first.
        return diff_response(names, replaces, delete_first=True)

    def Create(self, request: Any, context: Context) -> Any:
        kind, properties = _kind(request.urn), to_dict(request.properties)
        if request.preview:
            return provider_pb2.CreateResponse(properties=self._preview_properties(kind, request.properties))
        resource_id = f"{kind.lower()}-{secrets.token_hex(6)}"
        with self._operation(context):
            spec = specs.parse(kind, properties)
            try:
                computed = self._apply(request.urn, resource_id, spec)
                if kind is not Kind.READINESS:
                    self._client.confirm(resource_id)
            except BaseException:
                if kind is not Kind.READINESS:
                    self._client.remove(resource_id)
                raise
            return provider_pb2.CreateResponse(
                id=resource_id, properties=_mark_secrets(kind, merge_properties(request.properties, computed))
            )
        return None

    def Update(self, request: Any, context: Context) -> Any:
        kind = _kind(request.urn)
        if request.preview:
            return provider_pb2.UpdateResponse(properties=self._preview_properties(kind, request.news))
        with self._operation(context):
            spec = specs.parse(kind, to_dict(request.news))
            computed = self._apply(request.urn, request.id, spec, update=True)
            return provider_pb2.UpdateResponse(properties=_mark_secrets(kind, merge_properties(request.news, computed)))
        return None

    def Read(self, request: Any, context: Context) -> Any:
        kind = _kind(request.urn)
        if kind is Kind.READINESS:
            return unchanged_read(request)
        with self._operation(context):
            self._mark_recorded(request.id)
            live = self._client.read(request.id) if self._client.has_state else None
            if live is None:
                return provider_pb2.ReadResponse()
            spec = specs.parse(kind, {name: live[name] for name in live if name not in _outputs_only(kind)})
            secret_names = frozenset({SECRET_PROPERTIES[kind]}) if kind in SECRET_PROPERTIES else frozenset()
            return provider_pb2.ReadResponse(
                id=request.id,
                properties=to_struct(live, secret_names),
                inputs=to_struct(spec.to_properties(), secret_names),
            )
        return None

    def Delete(self, request: Any, context: Context) -> Any:
        with self._operation(context):
            if _kind(request.urn) is not Kind.READINESS and self._client.has_state:
                self._client.remove(request.id)
        return empty_pb2.Empty()

    def _mark_recorded(self, resource_id: str) -> None:
        """Notify the supervisor daemon that this resource is in Pulumi's state.

        Do nothing if the daemon is not running, because a preview must not start it.
        """
        if self._preflight.is_unrecorded(resource_id) and self._client.socket.exists():
            with suppress(CloudRefusalError, UnreachableError):
                self._client.mark_recorded(resource_id)

    # -- creation ------------------------------------------------------------------------------------------------

    def _apply(self, urn: str, resource_id: str, spec: AnySpec, *, update: bool = False) -> dict[str, Any]:
        kind = _kind(urn)
        if isinstance(spec, Readiness):
            self._waiting.until_ready(urn, spec)
            return {}
        backend = os.environ.get("PULUMI_BACKEND_URL", "")
        body: dict[str, Any] = {"kind": kind, "owner": Owner.of(urn).model_dump(), "spec": spec.to_properties()}
        body["backend"] = backend
        if not update:
            body["creator"] = process(os.getpid()).model_dump()
            body["unseen_by"] = backend
        self._client.put(resource_id, body)
        if isinstance(spec, MachineGroup):
            self._waiting.until_started(urn, spec)
        return outputs(spec, self._client.root)

    def _preview_properties(self, kind: Kind, news: struct_pb2.Struct) -> struct_pb2.Struct:
        properties = to_dict(news)
        if has_unknown(properties):
            return _mark_secrets(kind, merge_properties(news, dict.fromkeys(_outputs_only(kind), UNKNOWN_TEXT)))
        return _mark_secrets(kind, merge_properties(news, outputs(specs.parse(kind, properties), self._client.root)))

    @contextmanager
    def _operation(self, context: Context) -> Iterator[None]:
        with self._lock:
            self._active_operations += 1
        try:
            yield
        except (
            CloudRefusalError,
            NoAccessError,
            UnreachableError,
            WaitError,
            CancelledError,
            ValidationError,
        ) as error:
            context.abort(grpc.StatusCode.UNKNOWN, adapt_commands(str(error)))
        finally:
            with self._lock:
                self._active_operations -= 1
                self._lock.notify_all()


def _kind(urn: str) -> Kind:
    return Kind(type_name(urn))


def _outputs_only(kind: Kind) -> list[str]:
    return {
        Kind.NETWORK: ["gateway", "edgeCidr", "zoneCidrs"],
        Kind.VOLUME: ["path"],
        Kind.MACHINE_GROUP: ["template"],
        Kind.BUCKET: ["url"],
        Kind.BUCKET_OBJECT: ["url"],
    }.get(kind, [])


def _mark_secrets(kind: Kind, properties: struct_pb2.Struct) -> struct_pb2.Struct:
    """Return a resource's properties. Mark the property in `SECRET_PROPERTIES` as a Pulumi secret."""
    name = SECRET_PROPERTIES.get(kind, "")
    if not isinstance(value := to_dict(properties).get(name), str):
        return properties
    return merge_properties(properties, {name: value}, frozenset({name}))


def serve(engine_address: str) -> None:
    """Run the plugin: print its port, and serve requests until a signal arrives or the engine exits."""
    provider = LocalProvider(engine_address, Client())
    _server = serve_until_stopped(provider, engine_address, THREADS, Interrupts().wait)
    provider.stop()
    sys.stdout.flush()
    os._exit(0)
