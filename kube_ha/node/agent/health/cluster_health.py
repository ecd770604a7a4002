"""The step `cluster-health`: what a cluster's own users can take from it while every machine is well.

No name service, no Services, an API that nobody serves, a flood of objects: each is a concern that names its cause,
since no restart and no other machine would help. Deleted objects, the administrators' rights too, are recreated.
"""

from collections import Counter, deque
from collections.abc import Iterator, Mapping
from contextlib import suppress
from typing import Any, Final, NamedTuple

from kube_ha.node.agent.base.background import Looking
from kube_ha.node.agent.base.kubectl import Kubectl, local
from kube_ha.node.agent.base.reader import TABLE, Reader, ReadError
from kube_ha.node.agent.kubernetes import metrics
from kube_ha.node.agent.kubernetes.phases import kubeadm_init
from kube_ha.node.agent.step import Context
from kube_ha.node.kubernetes import api_failover, cloud_controller, failover, network_policies

LOOK_SECONDS: Final = 4.0
SAY_AFTER: Final = 2
"""Looks in a row that find the same: what is being replaced is missing for a moment."""

HANDSHAKES: Final = 4
"""With the Service `kubernetes`, before it counts as unreachable: one may be sent to an API server that just died."""

SYSTEM: Final = "namespaces/kube-system"
DNS, PROXY, APIS = SUBJECTS = ("dns", "kube-proxy", "aggregated-apis")
"""The subjects of its concerns."""

ADMINISTRATORS: Final = "kubeadm:cluster-admins"
"""Group of whoever has the kubeconfig of `make kubeconfig`, and the binding that gives it its rights."""

ADD_ONS: Final[Mapping[str, tuple[str, tuple[str, ...]]]] = {
    DNS: (
        "coredns",
        (
            f"/apis/apps/v1/{SYSTEM}/deployments/coredns",
            f"/api/v1/{SYSTEM}/services/kube-dns",
            f"/api/v1/{SYSTEM}/configmaps/coredns",
            f"/api/v1/{SYSTEM}/serviceaccounts/coredns",
        ),
    ),
    PROXY: (
        PROXY,
        (
            f"/apis/apps/v1/{SYSTEM}/daemonsets/{PROXY}",
            f"/api/v1/{SYSTEM}/configmaps/{PROXY}",
            f"/api/v1/{SYSTEM}/serviceaccounts/{PROXY}",
        ),
    ),
}
"""Subject → kubeadm's phase that makes the add-on, and what it cannot be without."""

WORDS: Final = 200
"""Of what the cluster says of a cause, at most."""


class Limit(NamedTuple):
    """How many objects of a kind are no flood yet."""

    kind: str
    path: str
    most: int


LIMITS: Final[Mapping[str, Limit]] = {
    "many-crds": Limit("CustomResourceDefinition", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", 500),
    "many-namespaces": Limit("Namespace", "/api/v1/namespaces", 10_000),
    "many-events": Limit("Event", "/api/v1/events", 150_000),
}
"""By subject. Definitions: the scale target of KEP 95; the overload drill makes 800. Namespaces: SIG Scalability's
threshold. Events share etcd with all else here, and get its threshold for pods."""

GROWTH: Final = 1.1
COUNTS_KEPT: Final = 300
"""A flood has grown by a tenth within an hour."""

COUNT_EVERY: Final = 3
"""Looks. Events are in no cache: etcd walks its index to count them."""


class ClusterHealth(Looking):
    """Looks from each master, by its own API server."""

    name = "cluster-health"
    pause_seconds = LOOK_SECONDS

    def __init__(self) -> None:
        super().__init__()
        self._seen: Counter[str] = Counter()
        self._looks = 0
        self._counts = {subject: deque[int](maxlen=COUNTS_KEPT) for subject in LIMITS}

    def look(self, context: Context) -> None:
        """Once. While this machine's API server does not answer nothing is known, and others say so."""
        with suppress(ReadError):
            reader = Reader(context)
            # First: under a flood the larger reads may time out.
            if self._looks % COUNT_EVERY == 0:
                name_floods(context, reader, self._counts)
            self._looks += 1
            found = dict(problems(context, reader))
            self._seen = Counter({subject: self._seen[subject] + 1 for subject in found})
            for subject in SUBJECTS:
                if self._seen[subject] >= SAY_AFTER:
                    context.concerns[subject] = found[subject]
                else:
                    context.concerns.pop(subject, None)
            make_again(context, reader, local(context), found)


def name_floods(context: Context, reader: Reader, counts: Mapping[str, deque[int]]) -> None:
    """A cluster that stays large is meant to be: a concern that never ends would hide others behind a cloud's alarm.

    A count that fails leaves what was said. The words hold no count: each change is a write to the Node.
    """
    for subject, (kind, path, most) in LIMITS.items():
        with suppress(ReadError):
            counts[subject].append(count := reader.count(path))
            if count > max(most, GROWTH * min(counts[subject])):
                context.concerns[subject] = f"the cluster has more than {most:,} {kind}s, which can overload the API"
            else:
                context.concerns.pop(subject, None)


def problems(context: Context, reader: Reader) -> Iterator[tuple[str, str]]:
    """Subject and words of what is wrong now."""
    slices = reader.items(
        f"/apis/discovery.k8s.io/v1/{SYSTEM}/endpointslices", labelSelector="kubernetes.io/service-name=kube-dns"
    )
    if not any(serves(endpoint) for one in slices for endpoint in one.get("endpoints") or ()):
        yield DNS, f"no name service in the cluster, as no pod of CoreDNS is ready: {cause(reader, 'kube-dns')}"
    if (words := without_proxy(context, reader)) is not None:
        yield PROXY, f"{words}: {cause(reader, PROXY)}"
    table = reader.get("/apis/apiregistration.k8s.io/v1/apiservices", accept=TABLE, includeObject="None") or {}
    silent = [row["cells"] for row in table.get("rows", ()) if row["cells"][2].startswith("False")]
    if dead := [
        f"{name} ({service}: {state})" for name, service, state, *_ in silent if not metrics.starting(reader, name)
    ]:
        yield APIS, f"no answer from aggregated APIs, so that deleted namespaces stay: {', '.join(dead)}"


def serves(endpoint: Mapping[str, Any]) -> bool:
    """Whether a Service sends requests there."""
    return endpoint.get("conditions", {}).get("ready") is not False


def without_proxy(context: Context, reader: Reader) -> str | None:
    """The message for nodes that reach no Service; None if all do, or if the user has replaced kube-proxy."""
    daemons = reader.get(f"/apis/apps/v1/{SYSTEM}/daemonsets/{PROXY}")
    if daemons is None:
        return "kube-proxy was deleted, without which no Service is reached" if own_network(context) else None
    name = context.machine.name
    here = reader.items(
        f"/api/v1/{SYSTEM}/pods", labelSelector=f"k8s-app={PROXY}", fieldSelector=f"spec.nodeName={name}"
    )
    if not any(ready(pod) for pod in here):
        return f"no Service is reached from {name}, as its kube-proxy does not run"
    if not reaches_services(context):
        return f"no Service is reached from {name}, though its kube-proxy runs"
    missing = daemons["status"]["desiredNumberScheduled"] - daemons["status"]["currentNumberScheduled"]
    return f"no Service is reached from {missing} Nodes, which have no kube-proxy" if missing > 0 else None


def reaches_services(context: Context) -> bool:
    """Whether this node reaches the Service `kubernetes`. kube-proxy stays Ready when its rules are gone."""
    service = (failover.address(context.machine.kubernetes.service_cidr), api_failover.PORT)
    return any(api_failover.answering([service]) for _ in range(HANDSHAKES))


def own_network(context: Context) -> bool:
    """Whether the pod network is ours. A plugin of the user's may do without kube-proxy."""
    return context.machine.kubernetes.pod_network


def ready(pod: Mapping[str, Any]) -> bool:
    """Whether a pod says that it serves."""
    conditions = pod.get("status", {}).get("conditions", ())
    return any(condition["type"] == "Ready" and condition["status"] == "True" for condition in conditions)


def cause(reader: Reader, app: str) -> str:
    """Why pods of an add-on are not there or do not run, in the cluster's own words."""
    pods = reader.items(f"/api/v1/{SYSTEM}/pods", labelSelector=f"k8s-app={app}")
    said = [words for pod in pods if not ready(pod) for words in complaints(pod)]
    if not said:
        prefix = "coredns" if app == "kube-dns" else app
        events = reader.items(f"/api/v1/{SYSTEM}/events", fieldSelector="reason=FailedCreate", limit="500")
        own = [event for event in events if event["involvedObject"]["name"].startswith(prefix)]
        said = [event["message"] for event in sorted(own, key=lambda event: event.get("lastTimestamp") or "")[-1:]]
    said.append(f"`kubectl describe pods --namespace kube-system --selector k8s-app={app}` may say why")
    return said[0].removeprefix("(combined from similar events): ")[:WORDS]


def complaints(pod: Mapping[str, Any]) -> Iterator[str]:
    """The reasons why a pod does not run."""
    status = pod.get("status", {})
    for container in status.get("containerStatuses", ()):
        if (waiting := container["state"].get("waiting")) is not None and "message" in waiting:
            yield f"{pod['metadata']['name']}: {waiting['reason']}: {waiting['message']}"
    for condition in status.get("conditions", ()):
        if condition["type"] == "PodScheduled" and condition["status"] == "False":
            yield f"{pod['metadata']['name']}: {condition.get('message', 'not scheduled')}"


def make_again(context: Context, reader: Reader, kubectl: Kubectl, found: Mapping[str, str]) -> None:
    """Make again what was deleted; what a user changed stays."""
    binding = reader.get(f"/apis/rbac.authorization.k8s.io/v1/clusterrolebindings/{ADMINISTRATORS}") or {}
    if ADMINISTRATORS not in {subject["name"] for subject in binding.get("subjects") or ()}:
        kubectl.apply([administrators()])
        context.log(ClusterHealth.name, f"ClusterRoleBinding {ADMINISTRATORS} was deleted or emptied: made again")
    # One that is about to be replaced may not know that its successors do without.
    lasting = context.instance.template == context.instance.desired_template
    for add_on in (cloud_controller, network_policies):
        wanted = lasting and add_on.manifests(context.machine)
        if wanted and reader.get(f"/apis/apps/v1/{SYSTEM}/daemonsets/{add_on.NAME}") is None:
            kubectl.apply(wanted)
            context.log(ClusterHealth.name, f"{add_on.NAME} was deleted: made again")
    if lasting and (done := metrics.keep(context.machine, reader, kubectl)):
        context.log(ClusterHealth.name, done)
    for subject, (phase, objects) in ADD_ONS.items():
        if subject in found and (
            deleted := [path.partition(SYSTEM)[2] for path in objects if reader.get(path) is None]
        ):
            kubeadm_init(context, ("addon", phase))
            context.log(ClusterHealth.name, f"{', '.join(deleted)} was deleted: made again")


def administrators() -> dict[str, Any]:
    """As kubeadm makes it once."""
    group = "rbac.authorization.k8s.io"
    return {
        "apiVersion": f"{group}/v1",
        "kind": "ClusterRoleBinding",
        "metadata": {"name": ADMINISTRATORS},
        "roleRef": {"apiGroup": group, "kind": "ClusterRole", "name": "cluster-admin"},
        "subjects": [{"apiGroup": group, "kind": "Group", "name": ADMINISTRATORS}],
    }
