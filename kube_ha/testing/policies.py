"""Run the policy pack's rules on the resources of a mocked program."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace
from typing import Any, Final

from google.protobuf.json_format import MessageToDict

from kube_ha.components.running_cluster import reveal
from kube_ha.policy.catalogue import RULES
from kube_ha.policy.properties import Properties
from kube_ha.policy.resources import Resource
from kube_ha.policy.review import Review
from kube_ha.policy.rule import ResourceRule
from kube_ha.testing.monitor import Monitor

LEVELS: Final = ("mandatory", "remediate", "advisory", "disabled")


@dataclass(frozen=True)
class Violation:
    rule: str
    resource: str
    """Name of the resource."""
    message: str
    is_mandatory: bool

    def __str__(self) -> str:
        return f"{self.rule}: {self.resource}: {self.message}"


def violations(monitor: Monitor, config: Mapping[str, Any]) -> Iterator[Violation]:
    if unknown := config.keys() - {*RULES, "all", "advice", "stack-advice"}:
        raise ValueError(f"the policy pack has no rule {min(unknown)}. docs/policies.md lists the rules")
    review, registered, finished = Review(strict=True), [], []
    for urn, request in monitor.requests.items():
        resource = Resource(
            type=request.type, name=request.name, urn=urn, parent=request.parent, properties=Properties({})
        )
        if hasattr(request, "object"):  # A resource that the program only reads has no inputs.
            resource = replace(
                resource,
                properties=Properties(reveal(MessageToDict(request.object))),
                protect=request.protect,
                dependencies={name: list(sources.urns) for name, sources in request.propertyDependencies.items()},
            )
            review.ancestry.record(resource)
            registered.append(resource)
        if created := monitor.resources.get(urn):
            finished.append(replace(resource, properties=Properties({**reveal(created.state), "id": created.id})))
    for name, rule in RULES.items():
        level, settings = configured(config, name)
        if level == "disabled":
            continue
        verdicts = [
            verdict
            for resource in registered
            if isinstance(rule, ResourceRule) and resource.is_a(*rule.types)
            for verdict in review.of_resource(rule, resource, settings)
        ]
        for resource, judgement in (*verdicts, *review.of_stack(rule, finished, settings)):
            yield from (Violation(name, resource.name, line, level != "advisory") for line in judgement.violations)
            yield from (Violation(name, resource.name, line, False) for line in judgement.advice)


def configured(config: Mapping[str, Any], rule: str) -> tuple[str, dict[str, Any]]:
    """Return a rule's enforcement level and settings from the content of a `--policy-pack-config` file."""
    settings: dict[str, Any] = {}
    for entry in (config.get("all", {}), config.get(rule, {})):
        settings |= {"enforcementLevel": entry} if isinstance(entry, str) else entry
    if (level := settings.pop("enforcementLevel", LEVELS[0])) not in LEVELS:
        raise ValueError(f"policy {rule} has the enforcement level {level!r}. Choose one of {', '.join(LEVELS)}")
    return level, RULES[rule].configured(settings)
