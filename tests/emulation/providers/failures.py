"""Operations that fail, but leave a resource in the Pulumi state."""

from typing import Any, NoReturn

import grpc
from google.protobuf import any_pb2
from pulumi.runtime.proto import provider_pb2, status_pb2

from kube_ha.offline.plugins.messages import to_struct
from kube_ha.offline.plugins.mock_provider import Properties


class PartlyCreatedError(Exception):
    """A creation failed after the provider had set the resource's ID."""

    def __init__(self, resource_id: str, reason: str) -> None:
        super().__init__(reason)
        self.resource_id = resource_id


class AbortedError(Exception):
    """A mock provider aborted a call that had a `RaisingContext`."""


class RaisingContext:
    """gRPC context that lets the caller of a mock provider handle the provider's error."""

    def abort(self, code: grpc.StatusCode, details: str) -> NoReturn:
        raise AbortedError(details)


def abort_with_state(context: Any, resource_id: str, state: Properties, reason: str) -> NoReturn:
    """Fail the call, and make the engine save `state`. The next `up` calls `Update`, even without a change."""
    detail = any_pb2.Any()
    detail.Pack(provider_pb2.ErrorResourceInitFailed(id=resource_id, properties=to_struct(state), reasons=[reason]))
    status = status_pb2.Status(code=grpc.StatusCode.UNKNOWN.value[0], message=reason, details=[detail])
    context.set_trailing_metadata([("grpc-status-details-bin", status.SerializeToString())])
    context.abort(grpc.StatusCode.UNKNOWN, reason)
    raise AssertionError
