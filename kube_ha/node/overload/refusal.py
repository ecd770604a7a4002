"""The admission policy that refuses growth. It exists only while the data is at its limit."""

import json
from collections.abc import Collection
from typing import Final

from kube_ha.node.addons import admission
from kube_ha.node.addons.workloads import Document
from kube_ha.node.kubernetes.api.objects import Object
from kube_ha.node.overload.fairness import ADMINISTRATORS
from kube_ha.node.overload.usage import EVERYTHING, Group, Limit

POLICIES: Final = f"/apis/{admission.GROUP}/v1/validatingadmissionpolicies"
BINDINGS: Final = f"/apis/{admission.GROUP}/v1/validatingadmissionpolicybindings"
REFUSED: Final = "kube-ha/refused"
"""Annotation with the refused groups, from which a restarted agent continues."""

VARIABLES: Final = {
    "resource": "request.resource.resource",
    "place": "has(request.namespace) ? request.namespace : ''",
    "groups": "has(request.userInfo.groups) ? request.userInfo.groups : []",
    "isSystem": "request.userInfo.username in ['system:kube-controller-manager', 'system:kube-scheduler']"
    " || 'system:nodes' in variables.groups || 'system:serviceaccounts:kube-system' in variables.groups",
}
ALWAYS_ALLOWED: Final = (
    "'system:masters' in variables.groups",
    "variables.resource in ['nodes', 'flowschemas', 'prioritylevelconfigurations']",
    "'system:nodes' in variables.groups && variables.resource != 'events'",
    "variables.place == 'kube-system' && variables.resource in ['pods', 'leases']",
    # Removing a finalizer is an update.
    "request.operation == 'UPDATE' && (variables.resource == 'leases' || has(object.metadata.deletionTimestamp))",
    "request.operation == 'UPDATE' && variables.isSystem && !(variables.resource in ['configmaps', 'secrets'])",
)
LAST_ALLOWED: Final = (
    f"'{ADMINISTRATORS}' in variables.groups || variables.resource == 'leases'"
    " || variables.isSystem && variables.resource != 'events'"
)
"""Requests that pass even when all other growth is refused, so that lost pods are still replaced."""


def objects(name: str, refused: Collection[Group], limit: Limit) -> list[Document]:
    if not refused:
        return []
    listed = json.dumps(sorted("/".join(group) for group in refused))
    is_listed = (
        "[variables.resource, variables.resource + '.' + request.resource.group]"
        f".exists(name, [variables.place, '*'].exists(place, name + '/' + place in {listed}))"
    )
    otherwise = f"!{is_listed} && ({LAST_ALLOWED})" if EVERYTHING in refused else f"!{is_listed}"
    # Other subresources, such as scale, eviction and binding, add no data.
    resources = {"apiGroups": ["*"], "apiVersions": ["*"], "resources": ["*", "*/status"]}
    validation = {
        "expression": " || ".join(f"({part})" for part in (*ALWAYS_ALLOWED, otherwise)),
        "reason": "Forbidden",
        "message": f"the cluster's data has reached its limit: {limit}. These objects cannot be created or changed"
        " until objects are deleted. An administrator can run `kube-ha status` for details",
    }
    policy = {
        "failurePolicy": "Ignore",
        "matchConstraints": {"resourceRules": [{**resources, "operations": ["CREATE", "UPDATE"]}]},
        "variables": admission.conditions(VARIABLES),
        "validations": [validation],
    }
    metadata = {"name": name, "annotations": {REFUSED: listed}}
    common = {"apiVersion": f"{admission.GROUP}/v1", "metadata": metadata}
    binding = {"policyName": name, "validationActions": ["Deny"]}
    return [
        {**common, "kind": "ValidatingAdmissionPolicy", "spec": policy},
        {**common, "kind": "ValidatingAdmissionPolicyBinding", "spec": binding},
    ]


def groups_of(policy: Object) -> frozenset[Group]:
    listed = json.loads(policy["metadata"].get("annotations", {}).get(REFUSED, "[]"))
    return frozenset(Group(*text.split("/", 1)) for text in listed)
