"""Send analyzer requests to the policy pack, as the engine does."""

from typing import Any

from google.protobuf import struct_pb2
from pulumi.runtime.proto import analyzer_pb2
from pulumi_policy.policy import EnforcementLevel, _PolicyAnalyzerServicer

from kube_ha.policy.catalogue import RULES
from kube_ha.policy.pack import Pack


def servicer(*, strict: bool = False) -> Any:
    policies = Pack(list(RULES.values()), strict=strict).policies
    return _PolicyAnalyzerServicer("kube-ha", "0", policies, EnforcementLevel.MANDATORY)


def request(kind: str, properties: dict[str, Any], parent: str = "") -> Any:
    bag = struct_pb2.Struct()
    bag.update(properties)
    parent_type = parent.split("::")[2] + "$" if parent else ""
    analyze_request = analyzer_pb2.AnalyzeRequest(
        type=kind, name="n", urn=f"urn:pulumi:s::p::{parent_type}{kind}::n", properties=bag
    )
    analyze_request.options.parent = parent
    return analyze_request


def diagnostics(response: Any) -> list[tuple[str, str]]:
    levels = {analyzer_pb2.ADVISORY: "advisory", analyzer_pb2.MANDATORY: "mandatory"}
    return [(levels[diagnostic.enforcementLevel], diagnostic.policyName) for diagnostic in response.diagnostics]
