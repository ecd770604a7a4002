"""Match labels against a Kubernetes label selector."""

from collections.abc import Mapping
from typing import Any


def matches(selector: Mapping[str, Any] | None, labels: Mapping[str, Any]) -> bool:
    """Return whether `selector` selects `labels`. An empty selector selects everything, and None selects nothing."""
    return (
        selector is not None
        and all(labels.get(key) == value for key, value in (selector.get("matchLabels") or {}).items())
        and all(_holds(term, labels) for term in selector.get("matchExpressions") or ())
    )


def _holds(term: Mapping[str, Any], labels: Mapping[str, Any]) -> bool:
    key, operator = term.get("key", ""), term.get("operator")
    found = key in labels and (operator in ("Exists", "DoesNotExist") or labels[key] in (term.get("values") or ()))
    return found == (operator in ("In", "Exists"))
