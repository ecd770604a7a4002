"""The `cluster-health` step: detect problems that users can cause while every machine is healthy.

The step checks DNS, Services, aggregated APIs and object counts. Each problem becomes a warning that names the cause,
because a restart or a replacement would not help. An add-on that is down is recreated if it was deleted, and
moved if its Nodes are unreachable.
"""

from collections import Counter, deque
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from datetime import UTC, datetime, timedelta
from typing import Any, Final, NamedTuple

from kube_ha.node.addons import installed_objects, kubeadm_objects, metrics, stranded_add_ons
from kube_ha.node.addons.installed_objects import admin_role_binding
from kube_ha.node.base.background import PeriodicStep
from kube_ha.node.base.step import Context
from kube_ha.node.kubernetes.api.kubectl import CACHED, TABLE, Kubectl, ReadError, local_kubectl
from kube_ha.node.kubernetes.api.objects import Object
from kube_ha.node.network import api_failover, failover

CHECK_SECONDS: Final = 4.0
FAILURE_THRESHOLD: Final = 2
"""Number of consecutive cluster health checks that must find a problem before the agent warns. One failure is
tolerated, because a pod is briefly missing while it is replaced.
"""

HANDSHAKES: Final = 4
"""Number of failed connection attempts after which the `kubernetes` Service counts as unreachable. One failure is not
enough, because the Service may have routed that attempt to a failed API server.
"""

SYSTEM: Final = "namespaces/kube-system"
DNS, PROXY, APIS = SUBJECTS = ("dns", "kube-proxy", "aggregated-apis")

ADMINISTRATORS: Final = installed_objects.ADMINISTRATORS
ADD_ONS: Final = {DNS: kubeadm_objects.DNS, PROXY: kubeadm_objects.PROXY}
"""Maps the key of a warning to the kubeadm phase that installs the add-on."""

DNS_MEMORY: Final = "dns-memory"
RECENT_KILL: Final = timedelta(minutes=10)

MAX_CAUSE_LENGTH: Final = 200
"""Maximum number of characters that a warning quotes from a pod status or an Event."""


class Limit(NamedTuple):
    """Warning threshold for the number of Kubernetes objects of one kind. The field `most` holds the threshold. The
    agent warns only while the count is still growing.
    """

    kind: str
    path: str
    most: int


LIMITS: Final[Mapping[str, Limit]] = {
    "many-crds": Limit("CustomResourceDefinition", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", 500),
    "many-namespaces": Limit("Namespace", "/api/v1/namespaces", 10_000),
    "many-events": Limit("Event", "/api/v1/events", 150_000),
}
"""Warning thresholds for the number of CRDs, Namespaces and Events. Each key identifies the warning.

The CRD threshold is the scale target of KEP 95. The Namespace threshold comes from SIG Scalability. Events use SIG
Scalability's threshold for pods, because both are stored in the same etcd.
"""

GROWTH: Final = 1.1
COUNTS_KEPT: Final = 300
"""Number of past counts to keep for each kind of Kubernetes object, which covers about one hour. The agent warns about
too many objects only if their count grew by 10% within this time.
"""

COUNT_EVERY: Final = 3
"""Number of cluster health checks between two counts of Kubernetes objects. Counting Events is expensive, because the
API server does not cache them.
"""


class ClusterHealth(PeriodicStep):
    name = "cluster-health"
    pause_seconds = CHECK_SECONDS

    def __init__(self) -> None:
        super().__init__()
        self._failures: Counter[str] = Counter()
        self._checks = 0
        self._counts = {subject: deque[int](maxlen=COUNTS_KEPT) for subject in LIMITS}

    def look(self, context: Context) -> None:
        """Check DNS, Services, aggregated APIs and object counts once, and recreate deleted add-ons.

        Do nothing if the local API server is down, because other agent steps report that.
        """
        with suppress(ReadError):
            kubectl = local_kubectl(context)
            # Count first, because the larger reads may time out if there are too many objects.
            if self._checks % COUNT_EVERY == 0:
                check_object_counts(context, kubectl, self._counts)
            self._checks += 1
            current_problems = dict(problems(context, kubectl))
            self._failures = Counter({subject: self._failures[subject] + 1 for subject in current_problems})
            for subject in SUBJECTS:
                if self._failures[subject] >= FAILURE_THRESHOLD:
                    context.warnings[subject] = current_problems[subject]
                else:
                    context.warnings.pop(subject, None)
            dns_pods = kubectl.read_items(f"/api/v1/{SYSTEM}/pods", labelSelector="k8s-app=kube-dns", **CACHED)
            context.set_warning(DNS_MEMORY, dns_memory_problem(dns_pods, datetime.now(UTC)))
            recreate_deleted(context, kubectl, current_problems)
            for message in stranded_add_ons.move(kubectl, dict(context.watched_nodes or {})):
                context.log(self.name, message)


def check_object_counts(context: Context, kubectl: Kubectl, counts: Mapping[str, deque[int]]) -> None:
    """Warn about each kind of Kubernetes object whose count is over its limit and still growing.

    A large but stable count raises no warning, because a permanent alarm would hide new problems. The message omits the
    count, because each changed message causes a write to the Node.
    """
    for subject, (kind, path, maximum) in LIMITS.items():
        with suppress(ReadError):
            counts[subject].append(count := kubectl.count(path))
            if count > max(maximum, GROWTH * min(counts[subject])):
                context.warnings[subject] = f"the cluster has more than {maximum:,} {kind}s, which can overload the API"
            else:
                context.warnings.pop(subject, None)


def problems(context: Context, kubectl: Kubectl) -> Iterator[tuple[str, str]]:
    """Yield a warning key and a message for each current problem with DNS, kube-proxy or aggregated APIs."""
    slices = kubectl.read_items(
        f"/apis/discovery.k8s.io/v1/{SYSTEM}/endpointslices",
        labelSelector="kubernetes.io/service-name=kube-dns",
        **CACHED,
    )
    if not any(
        is_endpoint_ready(endpoint) for endpoint_slice in slices for endpoint in endpoint_slice.get("endpoints") or ()
    ):
        yield DNS, f"cluster DNS is down because no CoreDNS pod is ready: {cause(kubectl, 'kube-dns')}"
    if (message := kube_proxy_problem(context, kubectl)) is not None:
        yield PROXY, f"{message}: {cause(kubectl, PROXY)}"
    table = (
        kubectl.read("/apis/apiregistration.k8s.io/v1/apiservices", accept=TABLE, includeObject="None", **CACHED) or {}
    )
    unavailable = [row["cells"] for row in table.get("rows", ()) if row["cells"][2].startswith("False")]
    if descriptions := [
        f"{name} ({service}: {state})"
        for name, service, state, *_ in unavailable
        if not metrics.is_starting(kubectl, name)
    ]:
        yield APIS, f"aggregated APIs are unavailable, which blocks namespace deletion: {', '.join(descriptions)}"


def is_endpoint_ready(endpoint: Mapping[str, Any]) -> bool:
    return endpoint.get("conditions", {}).get("ready") is not False


def kube_proxy_problem(context: Context, kubectl: Kubectl) -> str | None:
    """Return an error message if a kube-proxy problem makes Services unreachable from a node.

    Return None if there is no problem, or if the user replaced kube-proxy with another component.
    """
    daemon_set = kubectl.read(f"/apis/apps/v1/{SYSTEM}/daemonsets/{PROXY}", **CACHED)
    if daemon_set is None:
        return "kube-proxy was deleted, so Services are unreachable" if manages_pod_network(context) else None
    name = context.machine.name
    local_pods = kubectl.read_items(
        f"/api/v1/{SYSTEM}/pods", labelSelector=f"k8s-app={PROXY}", fieldSelector=f"spec.nodeName={name}", **CACHED
    )
    if not any(is_pod_ready(pod) for pod in local_pods):
        return f"Services are unreachable from {name} because its kube-proxy is not running"
    if not reaches_services(context):
        return f"Services are unreachable from {name} although its kube-proxy is running"
    missing = daemon_set["status"]["desiredNumberScheduled"] - daemon_set["status"]["currentNumberScheduled"]
    return f"Services are unreachable from {missing} Nodes that have no kube-proxy" if missing > 0 else None


def reaches_services(context: Context) -> bool:
    """Return whether this node can connect to the `kubernetes` Service.

    This test is needed because the kube-proxy pod stays Ready even if its nftables rules were deleted.
    """
    service = (failover.address(context.machine.kubernetes.service_cidr), api_failover.PORT)
    return any(api_failover.answering([service]) for _ in range(HANDSHAKES))


def manages_pod_network(context: Context) -> bool:
    """Return whether kube-ha manages the pod network.

    If it does not, a missing kube-proxy is acceptable: the user's CNI plugin may replace kube-proxy.
    """
    return context.machine.kubernetes.pod_network


def is_pod_ready(pod: Mapping[str, Any]) -> bool:
    conditions = pod.get("status", {}).get("conditions", ())
    return any(condition["type"] == "Ready" and condition["status"] == "True" for condition in conditions)


def cause(kubectl: Kubectl, app: str) -> str:
    """Return the reason why an add-on's pods are missing or not running, from pod statuses or Events."""
    pods = kubectl.read_items(f"/api/v1/{SYSTEM}/pods", labelSelector=f"k8s-app={app}")
    reasons = [message for pod in pods if not is_pod_ready(pod) for message in pod_problems(pod)]
    if not reasons:
        prefix = "coredns" if app == "kube-dns" else app
        events = kubectl.read_items(f"/api/v1/{SYSTEM}/events", fieldSelector="reason=FailedCreate", limit="500")
        matching = [event for event in events if event["involvedObject"]["name"].startswith(prefix)]
        reasons = [
            event["message"] for event in sorted(matching, key=lambda event: event.get("lastTimestamp") or "")[-1:]
        ]
    reasons.append(f"run `kubectl describe pods --namespace kube-system --selector k8s-app={app}` for details")
    return reasons[0].removeprefix("(combined from similar events): ")[:MAX_CAUSE_LENGTH]


def last_termination(container: Mapping[str, Any]) -> Mapping[str, Any]:
    return container["state"].get("terminated") or container.get("lastState", {}).get("terminated") or {}


def dns_memory_problem(pods: Iterable[Object], now: datetime) -> str:
    """Return a warning if a CoreDNS pod recently ran out of memory, even if it runs again."""
    for pod in pods:
        for ended in map(last_termination, pod.get("status", {}).get("containerStatuses", ())):
            finished = datetime.fromisoformat(ended["finishedAt"]) if ended.get("finishedAt") else now
            is_killed = ended.get("reason") == "OOMKilled" or "OOM-killed" in ended.get("message", "")
            if is_killed and now - finished < RECENT_KILL:
                limit = pod["spec"]["containers"][0].get("resources", {}).get("limits", {}).get("memory", "none")
                return f"CoreDNS ran out of memory (OOMKilled). Its limit is {limit}"
    return ""


def pod_problems(pod: Mapping[str, Any]) -> Iterator[str]:
    status = pod.get("status", {})
    for container in status.get("containerStatuses", ()):
        if (waiting := container["state"].get("waiting")) is not None and "message" in waiting:
            ended = last_termination(container)
            last = f" after {ended.get('reason', 'an error')} (exit code {ended['exitCode']})" if ended else ""
            yield f"{pod['metadata']['name']}: {waiting['reason']}{last}: {waiting['message']}"
        elif ended := container["state"].get("terminated"):
            yield f"{pod['metadata']['name']}: {ended.get('reason', 'Error')} (exit code {ended['exitCode']})"
    for condition in status.get("conditions", ()):
        if condition["type"] == "PodScheduled" and condition["status"] == "False":
            yield f"{pod['metadata']['name']}: {condition.get('message', 'not scheduled')}"


def recreate_deleted(context: Context, kubectl: Kubectl, current_problems: Mapping[str, str]) -> None:
    """Restore the administrators' access and the add-ons that are down, sooner than `installed-objects` would."""
    wanted: list[Object] = [admin_role_binding()]
    if phases := [phase for subject, phase in ADD_ONS.items() if subject in current_problems]:
        wanted += installed_objects.of_kubeadm(context, kubectl, phases)
    installed_objects.restore(context, kubectl, installed_objects.find_damaged(kubectl, wanted), wanted)
    # A machine with an outdated template must not recreate an add-on that the new template removes.
    if not context.instance.is_outdated and (message := metrics.reconcile(context.machine, kubectl)):
        context.log(ClusterHealth.name, message)
