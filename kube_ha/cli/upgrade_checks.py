"""The problems that would stop an upgrade of Kubernetes, read from the cluster itself. Each has its remedy."""

import json
import re
import time
from collections.abc import Collection, Iterable, Iterator, Mapping
from contextlib import suppress
from typing import Any, Final

from kube_ha.cli import restore, restore_plan
from kube_ha.cli.authorities import AUTHORITIES, KEYS, said
from kube_ha.cli.finding import Finding, note, problem
from kube_ha.cli.kubectl import Kubectl
from kube_ha.cli.object_store import Memory
from kube_ha.cli.refused import RefusedError
from kube_ha.node.agent.cloud import NotFoundError
from kube_ha.node.agent.kubernetes import nodes
from kube_ha.node.etcd.record import Keys, Lock
from kube_ha.node.health import AGENT_PORT
from kube_ha.settings.kubernetes_version import SKEW, minor

ASKED: Final = 4
"""How often the API is asked for each server that it has, since every answer is of one of them."""

BEGAN: Final = re.compile(r"^process_start_time_seconds (\S+)$", re.MULTILINE)
REQUESTED: Final = re.compile(r"^apiserver_requested_deprecated_apis\{(.+)\} 1$", re.MULTILINE)
LABEL: Final = re.compile(r'(\w+)="([^"]*)"')

Object = dict[str, Any]


def of_changes(known: Memory, declared: Mapping[str, Any]) -> Iterator[Finding]:
    """Changes that are under way already."""
    order, _ = restore.order_of(known)
    try:
        restore_plan.refuse_while_another_runs(restore.progress_of(known, order) if order else None, time.time())
    except RefusedError as error:
        yield problem(str(error))
    for rotated in (AUTHORITIES, KEYS):
        if len((now := rotated.of(declared)).trusted) > 1:
            yield problem(f"{rotated.key}: {said(now)}: end this rotation first, with make rotate-{rotated.name}")
    with suppress(NotFoundError):
        lock = Lock.model_validate_json(known.store.get(Keys(known.uid).lock)[0])
        if lock.holder:
            yield problem(f"{lock.holder} holds the cluster's lock ({lock.purpose}): try again when it is done")


def of_agents(kubectl: Kubectl, control_plane: Collection[str], wanted: int) -> Iterator[Finding]:
    """Control plane nodes that are missing, or that say themselves that something is wrong."""
    if len(control_plane) < wanted:
        yield problem(f"{len(control_plane)} of {wanted} control plane nodes are there: wait for the others")
    for name in control_plane:
        try:
            # kubectl would hand a timeout on, as a query that the agent does not know.
            path = f"/api/v1/nodes/http:{name}:{AGENT_PORT}/proxy/status"
            status = json.loads(kubectl.run("get", f"--raw={path}", "--request-timeout=0"))
        except (RefusedError, ValueError) as error:
            yield problem(f"{name} does not say how it is ({error}): docs/on-call.md")
            continue
        if not status["ready"]:
            yield problem(f"{name} is not ready ({status['phase']}: {status['message']}): docs/on-call.md")


def of_others(workers: Mapping[str, str], target: str) -> Iterator[Finding]:
    """Workers that their user replaces, and that are newer than the API servers that are to come."""
    for name, version in workers.items():
        if minor(version) > minor(target):
            yield problem(
                f"worker {name} has {version}, and no kubelet may be newer than an API server: drain and delete it, and"
                " join a new one afterwards (make worker)"
            )


def of_cluster(kubectl: Kubectl, target: str, servers: int, *, drains: bool) -> Iterator[Finding]:
    """The findings for any cluster; `drains` is whether pods are evicted from workers."""
    yield from of_nodes(kubectl.get("nodes")["items"], target)
    yield from of_clients(kubectl, target, servers)
    webhooks = kubectl.get("validatingwebhookconfigurations,mutatingwebhookconfigurations")["items"]
    yield from of_webhooks(webhooks, kubectl.get("endpointslices", "--all-namespaces")["items"] if webhooks else [])
    if drains:
        yield from of_budgets(kubectl.get("poddisruptionbudgets", "--all-namespaces")["items"])


def of_nodes(found: Iterable[nodes.Node], target: str) -> Iterator[Finding]:
    """Those that are not Ready, or too old for an API server of the target."""
    for node in found:
        name, version = nodes.name(node), nodes.version(node)
        if not nodes.ready(node):
            yield problem(
                f"Node {name} is not Ready ({nodes.why_not_ready(node)}): repair it, or delete it if it is gone"
            )
        if minor(target)[1] - minor(version.removeprefix("v"))[1] > SKEW:
            yield problem(
                f"Node {name} has {version}, more than {SKEW} minor versions before {target}: replace it first"
            )


def of_clients(kubectl: Kubectl, target: str, servers: int) -> Iterator[Finding]:
    """APIs that the target does not have any more, and clients have asked for since the API servers began."""
    pages: dict[str, str] = {}
    for _ in range(ASKED * servers):
        page = kubectl.run("get", "--raw=/metrics")
        pages[next(iter(BEGAN.findall(page)), "")] = page
        if len(pages) >= servers:
            break
    else:
        yield note(f"removed APIs: {len(pages)} of {servers} API servers answered")
    for api, removed in sorted(removed_apis(pages.values(), target)):
        yield problem(
            f"a client uses {api}, which Kubernetes {removed} removes: move it to a newer version of that API. Audit"
            ' logs name it, by "k8s.io/deprecated":"true"'
        )


def removed_apis(pages: Iterable[str], target: str) -> set[tuple[str, str]]:
    """API and the release that removes it, from API servers' metrics."""
    found = [dict(LABEL.findall(labels)) for page in pages for labels in REQUESTED.findall(page)]
    return {
        ("/".join(filter(None, (one["group"], one["version"], one["resource"]))), one["removed_release"])
        for one in found
        if one.get("removed_release") and minor(one["removed_release"]) <= minor(target)
    }


def of_webhooks(configurations: Iterable[Object], slices: Iterable[Object]) -> Iterator[Finding]:
    """Those that refuse what they cannot judge, while nobody answers for them."""
    serving = {
        (one["metadata"]["namespace"], one["metadata"].get("labels", {}).get("kubernetes.io/service-name"))
        for one in slices
        if any(endpoint.get("conditions", {}).get("ready") is not False for endpoint in one.get("endpoints") or ())
    }
    for configuration in configurations:
        for webhook in configuration.get("webhooks") or ():
            service = webhook["clientConfig"].get("service")
            if not service or webhook.get("failurePolicy") == "Ignore":
                continue
            if (service["namespace"], service["name"]) not in serving:
                yield problem(
                    f"webhook {webhook['name']} refuses requests, as Service {service['namespace']}/{service['name']}"
                    f" has no ready endpoint: start its pods, or delete {configuration['kind']}"
                    f" {configuration['metadata']['name']}"
                )


def of_budgets(budgets: Iterable[Object]) -> Iterator[Finding]:
    """PodDisruptionBudgets by which no worker can be drained."""
    for budget in budgets:
        status = budget.get("status", {})
        if status.get("disruptionsAllowed", 0) > 0 or not status.get("expectedPods"):
            continue
        healthy, desired, expected = (status[key] for key in ("currentHealthy", "desiredHealthy", "expectedPods"))
        never = desired >= expected
        remedy = "set maxUnavailable: 1, or run one more" if never else "wait until the others are healthy"
        yield problem(
            f"PodDisruptionBudget {budget['metadata']['namespace']}/{budget['metadata']['name']} lets no pod go, with"
            f" {healthy} of {expected} healthy and {desired} wanted: {remedy}"
        )
