"""Rules for workloads that the same program deploys to the cluster."""

from collections.abc import Iterator, Mapping
from typing import Any, Final

from kube_ha import label_selectors
from kube_ha.policy.properties import Properties
from kube_ha.policy.resources import Resource, Stack
from kube_ha.policy.rule import Config, Severity, resource_rule, stack_rule

REPLICATED: Final = ("kubernetes:apps/v1:Deployment", "kubernetes:apps/v1:StatefulSet")
BUDGET: Final = "kubernetes:policy/v1:PodDisruptionBudget"
ZONE_LABEL: Final = "topology.kubernetes.io/zone"
HOST_LABEL: Final = "kubernetes.io/hostname"


def replicas(workload: Resource) -> int:
    count = workload.properties.number("spec.replicas")
    return 1 if count is None else int(count)


@stack_rule(
    types=REPLICATED,
    severity=Severity.MEDIUM,
    satisfy="Add a PodDisruptionBudget whose selector matches the pods.",
)
def replicas_have_a_disruption_budget(workload: Resource, stack: Stack, config: Config) -> Iterator[str]:
    """A workload with several replicas needs a PodDisruptionBudget. Without one, draining nodes may evict all replicas
    at once.
    """
    labels = workload.properties.group("spec.template.metadata.labels").values
    budgets = [budget.properties for budget in stack.of_type(BUDGET) if same_namespace(budget, workload)]
    if replicas(workload) > 1 and not any(selects(budget, labels) for budget in budgets):
        yield (
            f"the workload has {replicas(workload)} replicas and no PodDisruptionBudget. Add one whose selector"
            " matches the workload's pods."
        )


def same_namespace(first: Resource, second: Resource) -> bool:
    return (first.properties.text("metadata.namespace") or "default") == (
        second.properties.text("metadata.namespace") or "default"
    )


def selects(budget: Properties, labels: Mapping[str, Any]) -> bool:
    selector = budget.group("spec.selector")
    if budget.any("spec.selector") is None:
        return False
    terms = [
        {"key": term.text("key"), "operator": term.text("operator"), "values": term.items("values")}
        for term in selector.groups("matchExpressions")
    ]
    return label_selectors.matches(
        {"matchLabels": selector.group("matchLabels").values, "matchExpressions": terms}, labels
    )


@resource_rule(
    types=REPLICATED,
    severity=Severity.MEDIUM,
    satisfy="Spread the pods across zones. Use topologySpreadConstraints or podAntiAffinity with the topology key"
    f" `{ZONE_LABEL}`.",
)
def replicas_keep_apart(workload: Resource, config: Config) -> Iterator[str]:
    """Spread a workload's replicas over nodes or zones. Replicas on the same node or in the same zone fail together."""
    pod = workload.properties.group("spec.template.spec")
    spread = [constraint.text("topologyKey") for constraint in pod.groups("topologySpreadConstraints")]
    anti_affinity = pod.group("affinity.podAntiAffinity")
    spread += [
        term.text("topologyKey") for term in anti_affinity.groups("requiredDuringSchedulingIgnoredDuringExecution")
    ]
    spread += [
        term.text("podAffinityTerm.topologyKey")
        for term in anti_affinity.groups("preferredDuringSchedulingIgnoredDuringExecution")
    ]
    if replicas(workload) > 1 and not {ZONE_LABEL, HOST_LABEL} & set(spread):
        yield (
            f"all {replicas(workload)} replicas could be scheduled on the same node. Add"
            f" topologySpreadConstraints with the topology key `{ZONE_LABEL}`."
        )
