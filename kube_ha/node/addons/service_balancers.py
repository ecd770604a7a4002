"""Make the AWS cloud controller manager create Network Load Balancers for Services of type LoadBalancer.

The controller creates a Classic Load Balancer unless the Service has the `nlb` annotation, so an admission policy adds
that annotation. A Service that sets a load balancer class or another type has its own controller and is not changed.
"""

import json
from collections.abc import Iterable
from typing import Any, Final

from kube_ha.node.addons import admission
from kube_ha.node.addons.workloads import Document

NAME: Final = "kube-ha-network-load-balancers"
TYPE_ANNOTATION: Final = "service.beta.kubernetes.io/aws-load-balancer-type"
TAGS_ANNOTATION: Final = "service.beta.kubernetes.io/aws-load-balancer-additional-resource-tags"
NETWORK: Final = "nlb"

CONTROLLER: Final = "service-lb-controller"

CONFIGURATION: Final = "DisableSecurityGroupIngress = true\nNLBSecurityGroupMode = Managed\n"
"""Configuration lines that make the cloud controller manager create a security group for each load balancer.

That security group enforces `loadBalancerSourceRanges`. The workers' security group is left unchanged, because it
always allows the node ports.
"""


def objects() -> list[Document]:
    """Return the admission policy that adds the `nlb` annotation to Services."""
    return _default_annotation(NAME, TYPE_ANNOTATION, NETWORK, "no-type", {})


def tag_objects(tags: str) -> list[Document]:
    """Return the admission policy that gives new load balancers these tags, unless the Service lists its own."""
    conditions = {
        "own-type": f"object.metadata.?annotations[?'{TYPE_ANNOTATION}'].orValue('{NETWORK}') == '{NETWORK}'",
        # The controller's role may set tags only while it creates a resource.
        "new": "oldObject == null || oldObject.spec.?type.orValue('') != 'LoadBalancer'",
    }
    return _default_annotation("kube-ha-load-balancer-tags", TAGS_ANNOTATION, tags, "no-tags", conditions)


def _default_annotation(name: str, key: str, value: str, absent: str, conditions: dict[str, str]) -> list[Document]:
    """Return a policy that adds a missing annotation. `absent` is the name of that condition."""
    annotations = json.dumps({key: value}, ensure_ascii=False)
    return admission.objects(
        name,
        matchConstraints=admission.match_constraints("services", "CREATE", "UPDATE"),
        matchConditions=admission.conditions(
            {
                "load-balancer": "object.spec.?type.orValue('') == 'LoadBalancer'",
                "no-class": "!has(object.spec.loadBalancerClass)",
                absent: f"!object.metadata.?annotations[?'{key}'].hasValue()",
                **conditions,
            }
        ),
        mutations=[admission.apply_mutation(f"Object{{metadata: Object.metadata{{annotations: {annotations}}}}}")],
    )


def annotation_patches(services: Iterable[Document]) -> list[Document]:
    """Return patches that add the `nlb` annotation to Services that were created before the policy."""
    unannotated: list[dict[str, Any]] = [
        item["metadata"]
        for item in services
        if item["spec"].get("type") == "LoadBalancer"
        and "loadBalancerClass" not in item["spec"]
        and TYPE_ANNOTATION not in item["metadata"].get("annotations", {})
    ]
    return [
        {
            "apiVersion": "v1",
            "kind": "Service",
            "metadata": {
                "name": item["name"],
                "namespace": item["namespace"],
                "annotations": {TYPE_ANNOTATION: NETWORK},
            },
        }
        for item in unannotated
    ]
