"""The mock of pulumi-azure-native. It previews, compares and refreshes resources as the official provider does."""

from typing import Any, Final

import grpc
from pulumi.runtime.proto import provider_pb2

from kube_ha.offline.plugins.messages import to_dict, to_struct
from kube_ha.offline.plugins.mock_provider import Properties, diff_response
from tests.emulation.providers.azure_native import convert, records
from tests.emulation.providers.azure_native.kinds import TYPES
from tests.emulation.providers.azure_native.package import ROLE_ASSIGNMENT, package
from tests.emulation.providers.azure_native.schema import schema
from tests.emulation.providers.ledger import Ledger
from tests.emulation.providers.published import SpecMockProvider, user_properties

RANDOMLY_NAMED: Final = "__createBeforeDelete"
"""Input that marks a resource with a random name. The provider deletes any other resource before it replaces it."""
STABLE_OUTPUTS: Final = ("name", "location")
"""The only computed outputs that stay known in the preview of an update."""


class MockAzureProvider(SpecMockProvider):
    def __init__(self, version: str) -> None:
        super().__init__(package(version))

    def Check(self, request: Any, context: grpc.ServicerContext) -> Any:
        name_property, token = self.kind(request.type, context).named, request.type.partition(":")[2]
        is_unnamed = name_property is not None and name_property not in request.news.fields
        if is_unnamed and name_property not in request.olds.fields and TYPES[token].is_nested:
            request.news[name_property] = request.urn.rsplit("::", 1)[1]
        elif (is_unnamed and name_property not in request.olds.fields) or token == ROLE_ASSIGNMENT:
            request.news[RANDOMLY_NAMED] = True
        elif is_unnamed and RANDOMLY_NAMED in request.olds.fields:
            request.news[RANDOMLY_NAMED] = request.olds[RANDOMLY_NAMED]
        return super().Check(request, context)

    def Diff(self, request: Any, context: grpc.ServicerContext) -> Any:
        fixed, old = self.kind(request.type, context).fixed, to_dict(request.old_inputs)
        paths = convert.changed_paths(old, to_dict(request.news))
        # The provider looks for immutable properties on the first two levels. Keys of tags are not properties.
        replaces = sorted({path[0] for path in paths if path[0] != "tags" and fixed.intersection(path[:2])})
        response = diff_response(sorted({path[0] for path in paths}), replaces)
        response.deleteBeforeReplace = bool(replaces) and not old.get(RANDOMLY_NAMED)
        return response

    def Create(self, request: Any, context: grpc.ServicerContext) -> Any:
        self.kind(request.type, context)
        if request.preview:
            outputs = convert.preview_outputs(to_dict(request.properties), schema(request.type).outputs)
            return provider_pb2.CreateResponse(properties=to_struct(outputs))
        identity = super().Create(request, context).id
        return provider_pb2.CreateResponse(
            id=identity, properties=to_struct(self.read(identity, request.type, context))
        )

    def Update(self, request: Any, context: grpc.ServicerContext) -> Any:
        self.kind(request.type, context)
        inputs, old = user_properties(request.news), to_dict(request.olds)
        if request.preview:
            outputs = convert.preview_outputs(inputs, schema(request.type).outputs)
            stable = {name: old[name] for name in STABLE_OUTPUTS if name in old}
            return provider_pb2.UpdateResponse(properties=to_struct(outputs | stable))
        if request.type == records.CLUSTER:
            request.news.CopyFrom(to_struct(self.run_or_abort(context, lambda: cluster_update(request.id, inputs))))
        super().Update(request, context)
        return provider_pb2.UpdateResponse(properties=to_struct(self.read(request.id, request.type, context)))

    def Read(self, request: Any, context: grpc.ServicerContext) -> Any:
        self.kind(request.type, context)
        outputs = self.read(request.id, request.type, context)
        if outputs is None:
            return provider_pb2.ReadResponse()
        old = to_dict(request.properties)
        inputs = convert.refreshed_inputs(to_dict(request.inputs), old, outputs, schema(request.type))
        return provider_pb2.ReadResponse(id=request.id, properties=to_struct(outputs), inputs=to_struct(inputs))

    def read(self, identity: str, token: str, context: grpc.ServicerContext) -> Properties | None:
        """Return a resource's current outputs, or None if the resource does not exist."""
        ledger = self.run_or_abort(context, Ledger.from_environment)
        entry = ledger.find(identity, token)
        return records.read(ledger, entry) if entry else None


def cluster_update(identity: str, inputs: Properties) -> Properties:
    ledger = Ledger.from_environment()
    cluster = ledger.find(identity, records.CLUSTER)
    return records.with_own_pools(ledger, cluster, inputs) if cluster else inputs
