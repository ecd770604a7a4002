"""Network Load Balancers for Services of type LoadBalancer, by the cloud's controller manager. Pure.

Left to itself it makes Classic Load Balancers, unless a Service says `nlb`: here the API server says it for those that
say nothing. A Service that names a class or another type has its own controller.
"""

from collections.abc import Iterable
from typing import Any, Final

from kube_ha.node.kubernetes import admission
from kube_ha.node.kubernetes.workloads import Document

NAME: Final = "kube-ha-network-load-balancers"
TYPE: Final = "service.beta.kubernetes.io/aws-load-balancer-type"
NETWORK: Final = "nlb"

CONTROLLER: Final = "service-lb-controller"
"""Of those of the cloud's controller manager."""

CONFIGURATION: Final = "DisableSecurityGroupIngress = true\nNLBSecurityGroupMode = Managed\n"
"""Each load balancer has a security group, which keeps `loadBalancerSourceRanges`; that of workers lets in their node
ports once and for all, and nobody changes it."""


def objects() -> list[Document]:
    """The policy that says which kind of load balancer a Service gets."""
    expression = f"Object{{metadata: Object.metadata{{annotations: {{'{TYPE}': '{NETWORK}'}}}}}}"
    return admission.objects(
        NAME,
        matchConstraints=admission.matched("services", "CREATE", "UPDATE"),
        matchConditions=admission.conditions(
            {
                "load-balancer": "object.spec.?type.orValue('') == 'LoadBalancer'",
                "no-class": "!has(object.spec.loadBalancerClass)",
                "no-type": f"!object.metadata.?annotations[?'{TYPE}'].hasValue()",
            }
        ),
        mutations=[admission.applied(expression)],
    )


def waiting(services: Iterable[Document]) -> list[Document]:
    """Those that were there before, with what the policy would have said."""
    found: list[dict[str, Any]] = [
        one["metadata"]
        for one in services
        if one["spec"].get("type") == "LoadBalancer"
        and "loadBalancerClass" not in one["spec"]
        and TYPE not in one["metadata"].get("annotations", {})
    ]
    return [
        {
            "apiVersion": "v1",
            "kind": "Service",
            "metadata": {"name": one["name"], "namespace": one["namespace"], "annotations": {TYPE: NETWORK}},
        }
        for one in found
    ]
