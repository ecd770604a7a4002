"""Ask Kubernetes which PodDisruptionBudgets block a drain, with dry-run evictions.

A dry run changes neither the pod nor the budget (pkg/registry/core/pod/storage/eviction.go in Kubernetes). Selectors
are matched here only to choose one pod of each kind, and to name its budgets, which kubectl's error does not do.
"""

import json
import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from http import HTTPStatus
from typing import Any, Final

from kube_ha import label_selectors
from kube_ha.node.kubernetes.api.errors import status_in
from kube_ha.operations.base.kubectl import Kubectl
from kube_ha.operations.base.refused import RefusedError

MAX_LISTS: Final = 100
"""Maximum number of namespaces or Nodes whose pods one check lists."""
MAX_DRY_RUNS: Final = 200
PARALLEL_REQUESTS: Final = 8
POD_FIELDS: Final = (
    "metadata.namespace", "metadata.name", "spec.nodeName", "status.phase",
    'status.conditions[?(@.type=="Ready")].status', "metadata.ownerReferences[*].kind", "metadata.deletionTimestamp",
    "metadata.labels",
)  # fmt: skip
END: Final = "end of list"
POD_LINES: Final = "{range .items[*]}" + "|".join(f"{{.{name}}}" for name in POD_FIELDS) + '{"\\n"}{end}' + END
"""JSONPath template for pods. Whole pods would exceed the output limit of `az aks command invoke`."""
BUDGET_ERROR: Final = re.compile(r"disruption budget|more than one PodDisruptionBudget|poddisruptionbudget\.policy")

Budget = Mapping[str, Any]


@dataclass
class Sample:
    """A pod that stands for all pods with the same budgets, phase and readiness."""

    namespace: str
    name: str
    budgets: Sequence[Budget]
    nodes: set[str] = field(default_factory=set)
    """The Nodes of all these pods."""

    @property
    def budget_names(self) -> str:
        return " and ".join(f"{self.namespace}/{budget['metadata']['name']}" for budget in self.budgets)


@dataclass
class Result:
    blocked: list[Sample] = field(default_factory=list)
    """One entry for each budget, or set of overlapping budgets, for which Kubernetes refuses an eviction."""
    gaps: list[str] = field(default_factory=list)
    """Reasons why some pods were not checked."""


def check(kubectl: Kubectl, budgets: Iterable[Budget], nodes: Sequence[str] | None = None) -> Result:
    """Try to evict the pods that have a budget, on `nodes` or on all Nodes.

    On a large cluster, the budgets that most probably block are checked first.
    """
    by_namespace: dict[str, list[Budget]] = defaultdict(list)
    for budget in sorted(budgets, key=allowed_disruptions):
        by_namespace[budget["metadata"]["namespace"]].append(budget)
    if not by_namespace:
        return Result()
    result = Result()
    scopes = (
        [(f"--namespace={name}", "--field-selector=spec.nodeName!=") for name in by_namespace]
        if nodes is None
        else [("--all-namespaces", f"--field-selector=spec.nodeName={name}") for name in nodes]
    )
    if len(scopes) > MAX_LISTS:
        result.gaps.append(f"only {MAX_LISTS} of {len(scopes)} {'Nodes' if nodes else 'namespaces'} were checked")
    with ThreadPoolExecutor(PARALLEL_REQUESTS) as pool:
        lists = pool.map(lambda scope: list_pods(kubectl, scope, result.gaps), scopes[:MAX_LISTS])
        samples = choose_samples((line for lines in lists for line in lines), by_namespace)
        if len(samples) > MAX_DRY_RUNS:
            result.gaps.append(f"only {MAX_DRY_RUNS} of {len(samples)} groups of pods were checked")
            del samples[MAX_DRY_RUNS:]
        errors = list(pool.map(lambda sample: try_eviction(kubectl, sample), samples))
    blocked: dict[str, Sample] = {}
    for sample, error in zip(samples, errors, strict=True):
        if BUDGET_ERROR.search(error):
            blocked.setdefault(sample.budget_names, sample).nodes.update(sample.nodes)
        elif error and status_in(error) != HTTPStatus.NOT_FOUND:
            result.gaps.append(f"the dry-run eviction of pod {sample.namespace}/{sample.name} failed: {error}")
    result.blocked += blocked.values()
    return result


def allowed_disruptions(budget: Budget) -> int:
    return int(budget.get("status", {}).get("disruptionsAllowed", 0))


def list_pods(kubectl: Kubectl, scope: Sequence[str], gaps: list[str]) -> list[str]:
    """Return a line of `POD_FIELDS` for each pod. Add to `gaps` if the list is incomplete."""
    try:
        *lines, last = kubectl.run("get", "pods", *scope, f"--output=jsonpath={POD_LINES}").strip().split("\n")
    except RefusedError as error:
        gaps.append(f"cannot list pods: {error}")
        return []
    if last != END:
        gaps.append(f"the output of `kubectl get pods {' '.join(scope)}` was truncated")
    return [line for line in lines if line.count("|") == len(POD_FIELDS) - 1]


def choose_samples(lines: Iterable[str], budgets: Mapping[str, Sequence[Budget]]) -> list[Sample]:
    samples: dict[tuple[str, ...], Sample] = {}
    for line in lines:
        namespace, name, node, phase, ready, owners, deleted, labels = line.split("|")
        # A drain leaves the pods of DaemonSets and static pods alone.
        if deleted or {"DaemonSet", "Node"} & set(owners.split()):
            continue
        sample = Sample(namespace, name, list(selecting(budgets.get(namespace, ()), json.loads(labels or "{}"))))
        if sample.budgets:
            samples.setdefault((sample.budget_names, phase, ready), sample).nodes.add(node)
    return sorted(samples.values(), key=lambda entry: (len(entry.budgets) == 1, allowed_disruptions(entry.budgets[0])))


def selecting(budgets: Iterable[Budget], labels: Mapping[str, str]) -> Iterator[Budget]:
    return (budget for budget in budgets if label_selectors.matches(budget["spec"].get("selector"), labels))


def try_eviction(kubectl: Kubectl, pod: Sample) -> str:
    """Return the error of a dry-run eviction, or "" if Kubernetes would evict the pod."""
    eviction = {
        "apiVersion": "policy/v1",
        "kind": "Eviction",
        "metadata": {"name": pod.name, "namespace": pod.namespace},
        "deleteOptions": {"dryRun": ["All"]},
    }
    # Admission webhooks read the dry run from the URL. Either place alone keeps the pod.
    path = f"/api/v1/namespaces/{pod.namespace}/pods/{pod.name}/eviction?dryRun=All"
    try:
        kubectl.run("create", f"--raw={path}", "--filename=-", typed=json.dumps(eviction))
    except RefusedError as error:
        return " ".join(str(error).split())
    return ""


def explain(blocked: Sample) -> tuple[str, str]:
    """Return why Kubernetes refuses an eviction, and the fix."""
    if len(blocked.budgets) > 1:
        return (
            f"pod {blocked.name} has more than one budget, so Kubernetes never evicts it",
            "Delete budgets or change their selectors, so that each pod has only one",
        )
    budget = blocked.budgets[0]
    status = budget.get("status", {})
    if status.get("observedGeneration", 0) < budget["metadata"].get("generation", 0):
        return "the controller manager has not processed the budget yet", "Wait, or check the controller manager"
    for condition in status.get("conditions") or ():
        if condition.get("reason") == "SyncFailed":
            return f"its status cannot be computed ({condition['message']})", "Set minAvailable to a number of pods"
    healthy, desired, expected = (status.get(key, 0) for key in ("currentHealthy", "desiredHealthy", "expectedPods"))
    return (
        f"{healthy} of {expected} pods are healthy and {desired} are required",
        "Set maxUnavailable: 1, or add a replica"
        if desired >= expected
        else "Wait until the other pods are healthy, or set unhealthyPodEvictionPolicy: AlwaysAllow",
    )
