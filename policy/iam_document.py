"""Read AWS IAM policy documents."""

import json
from collections.abc import Iterator, Mapping
from typing import Any

from kube_ha.policy.properties import Properties, UndecidedError
from kube_ha.policy.resources import Resource


def document(resource: Resource) -> Any:
    """Return the IAM policy document in a resource's `policy` property.

    A preview may not know the document yet, because it can contain ARNs of new resources. Then return the `policy`
    input of the parent kube-ha component, which lists the same actions. The real document is checked when the resource
    is created.
    """
    try:
        return resource.properties.any("policy")
    except UndecidedError:
        declared = resource.component.any("policy")
        if declared is None:
            raise
        return declared


def statements(document: Any) -> Iterator[Properties]:
    """Yield the statements of a policy, given as JSON text or as a mapping. Yield nothing for other input."""
    if isinstance(document, str):
        try:
            document = json.loads(document)
        except ValueError:
            return
    if not isinstance(document, Mapping):
        return
    policy = Properties(document, "policy")
    if policy.has("Statement.Effect"):  # A single statement does not need to be in a list.
        yield policy.group("Statement")
    else:
        yield from policy.groups("Statement")
