"""Apply rules to the resources of one run. The policy pack and the mocks share this code, which needs no policy SDK."""

from collections import defaultdict
from collections.abc import Iterable, Iterator
from dataclasses import replace

from kube_ha.policy import scope
from kube_ha.policy.ancestry import Ancestry
from kube_ha.policy.judgement import Judgement, judge
from kube_ha.policy.resources import Resource, Stack
from kube_ha.policy.rule import ALL_RESOURCES, Config, ResourceRule, Rule, StackRule

Verdicts = Iterator[tuple[Resource, Judgement]]


class Review:
    """With `strict`, a value that is unknown in a preview violates a mandatory rule."""

    def __init__(self, *, strict: bool) -> None:
        self.strict, self.ancestry = strict, Ancestry()
        self._postponed: defaultdict[str, list[tuple[Resource, Judgement]]] = defaultdict(list)
        """Each rule's verdicts that count only if the whole stack shows that a cluster uses the resource."""

    def of_resource(self, rule: ResourceRule, resource: Resource, overrides: Config) -> Verdicts:
        resource, config = (
            replace(resource, component=self.ancestry.component(resource.urn)),
            rule.configured(overrides),
        )
        judgement = self.judge(rule, resource, rule.check(resource, config))
        if rule.scope is None or config[ALL_RESOURCES] or rule.scope(resource):
            yield resource, judgement
        elif judgement.violations or judgement.advice:
            self._postponed[rule.name].append((resource, judgement))

    def of_stack(self, rule: Rule, resources: Iterable[Resource], overrides: Config) -> Verdicts:
        """Check the whole stack. The properties of `resources` are their outputs."""
        if isinstance(rule, StackRule):
            stack = Stack(list(map(self.ancestry.complete, resources)))
            for subject in stack.of_type(*rule.types):
                yield subject, self.judge(rule, subject, rule.check(subject, stack, rule.configured(overrides)))
        elif postponed := self._postponed.pop(rule.name, None):
            parts = scope.cluster_parts(Stack(list(map(self.ancestry.complete, resources))))
            yield from ((resource, judgement) for resource, judgement in postponed if resource.urn in parts)

    def judge(self, rule: Rule, resource: Resource, findings: Iterator[str]) -> Judgement:
        return judge(rule, findings, self.ancestry.scenario(resource.urn), strict=self.strict)
