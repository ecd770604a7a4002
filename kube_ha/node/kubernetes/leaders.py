"""The `leaders` step: check that the controller manager and the scheduler can renew their leases.

A webhook that rejects or delays writes stops both components, although every API server and Node looks healthy. This is
only a warning, because restarting or replacing the machine would not help.
"""

from collections.abc import Iterable, Mapping
from contextlib import suppress
from typing import Any, Final

from kube_ha.node.addons import cloud_controller
from kube_ha.node.base.background import PeriodicStep
from kube_ha.node.base.step import Context, StepError
from kube_ha.node.healing.remedies import Part
from kube_ha.node.kubernetes import elections
from kube_ha.node.kubernetes.api.kubectl import (
    KUBECONFIG,
    Kubectl,
    KubectlError,
    ReadError,
    endpoint_kubectl,
    local_kubectl,
)
from kube_ha.node.overload.subjects import ETCD_FULL

ELECTED_COMPONENTS: Final = (Part.CONTROLLER_MANAGER, Part.SCHEDULER, cloud_controller.NAME)
"""Components that use leader election. By default, each component's Lease has the component's name.

Some platforms have no cloud controller manager.
"""

GROUP: Final = "coordination.k8s.io"
NAMESPACE: Final = elections.NAMESPACE
MISSING: Final = ""
"""Resource version that stands for a Lease that should exist, but does not."""

LOOK_SECONDS: Final = 4.0

REQUEST_TIMEOUT_SECONDS: Final = 5
"""Timeout for requests that read or write a Lease. It equals the timeout that Kubernetes components use to renew their
Lease, which is half of the renew deadline (see client-go's `NewFromKubeconfig`).
"""

TRY_AFTER: Final = 1
"""Number of checks without a Lease renewal after which the agent tests whether the API accepts writes. One check is
enough, because a healthy leader renews its Lease every 2 s.
"""

IDLE_AFTER: Final = 15
"""Number of consecutive checks without a Lease renewal after which the agent warns that the Lease's component is down.

The number is high, because electing a new leader takes up to 24 s. A crashed container may also be waiting for its
restart back-off.
"""


class Leaders(PeriodicStep):
    name = "leaders"
    pause_seconds = LOOK_SECONDS

    def __init__(self) -> None:
        super().__init__()
        self._unchanged: Mapping[str, tuple[str, int]] = {}

    def look(self, context: Context) -> None:
        """Raise `StepError` if a controller manager or the scheduler is not renewing its leader election Lease.

        Ignore an unreachable API server, because other agent steps report that.
        """
        kubectl, versions = read_leases(context)
        context.write_rejection = None
        periods = renewal_periods(context)
        self._unchanged = count_unchanged(self._unchanged, {key: versions[key] for key in versions if key in periods})
        missed = {lease: count - int(periods[lease] // LOOK_SECONDS) for lease, (_, count) in self._unchanged.items()}
        late = {lease: checks for lease, checks in missed.items() if checks >= TRY_AFTER}
        if kubectl is None or not late:
            return
        if full := context.warnings.get(ETCD_FULL):
            context.write_rejection = full  # A dry run does not reach etcd.
        elif existing := [lease for lease in (*late, *versions) if versions[lease] != MISSING]:
            context.write_rejection = try_lease_write(kubectl, existing[0])
        if context.write_rejection is not None:
            raise StepError(
                f"the leader election Lease of {', '.join(late)} is not being renewed because writes to the Kubernetes"
                f" API fail: {context.write_rejection}"
            )
        if idle := [lease for lease, checks in late.items() if checks >= IDLE_AFTER]:
            raise StepError(
                f"the leader election Lease of {', '.join(idle)} is not being renewed, although the Kubernetes"
                " API accepts writes. Check the component's pods in namespace kube-system"
            )


def renewal_periods(context: Context) -> dict[str, float]:
    """Return the seconds between two renewals of each Lease that is in use."""
    periods = {lease_key(entry): entry.renewal_seconds for entry in elections.of_cluster(context.configuration)}
    return {cloud_controller.NAME: 0, **periods}


def lease_key(election: elections.Election) -> str:
    """Return a Lease's name, or NAMESPACE/NAME if the Lease is outside kube-system."""
    return f"{election.namespace}/{election.lease}".removeprefix(f"{NAMESPACE}/")


def count_unchanged(
    before: Mapping[str, tuple[str, int]], versions: Mapping[str, str]
) -> Mapping[str, tuple[str, int]]:
    """Return a map from each Lease's name to its resource version and its number of checks without a change.

    The agent counts checks instead of seconds, because clocks differ between machines. Time spent suspended must not
    count either.
    """
    return {
        name: (version, before[name][1] + 1 if name in before and before[name][0] == version else 0)
        for name, version in versions.items()
    }


def read_leases(context: Context) -> tuple[Kubectl | None, Mapping[str, str]]:
    """Read the leader election Leases of the controller managers and the scheduler.

    Return the kubectl client that reached an API server, and a map from each Lease's key (see `lease_key`) to its
    resource version. Return `(None, {})` if no API server is reachable.
    """
    if (context.paths.root / KUBECONFIG).is_file():
        in_use = list(elections.of_cluster(context.configuration))
        for connect in (local_kubectl, endpoint_kubectl):
            kubectl = connect(context, REQUEST_TIMEOUT_SECONDS)
            with suppress(ReadError):
                found = {
                    lease_key(elections.Election(namespace, metadata["name"])): metadata["resourceVersion"]
                    for namespace in {NAMESPACE, *(election.namespace for election in in_use)}
                    for lease in kubectl.read_items(f"/apis/{GROUP}/v1/namespaces/{namespace}/leases")
                    if (metadata := lease["metadata"])
                }
                defaults = {name: found[name] for name in ELECTED_COMPONENTS if name in found}
                return kubectl, defaults | {key: found.get(key, MISSING) for key in map(lease_key, in_use)}
    return None, {}


def lease_write_error(context: Context) -> str | None:
    """Return the reason why a reachable API server cannot write leases, or None."""
    kubectl, versions = read_leases(context)
    existing = [lease for lease, version in versions.items() if version != MISSING]
    return try_lease_write(kubectl, existing[0]) if kubectl is not None and existing else None


def try_lease_write(kubectl: Kubectl, lease: str) -> str | None:
    """Test a write to the Lease with the key `lease`. Return the reason if it fails or times out, or None.

    The write is a server-side dry run, which calls webhooks but does not change etcd.
    """
    namespace, _, name = lease.rpartition("/")
    scope = f"--namespace={namespace or NAMESPACE}"
    try:
        kubectl("patch", "lease", name, scope, "--dry-run=server", "--type=merge", "--patch={}")
    except KubectlError as error:
        reason = str(error)
    else:
        return None
    with suppress(KubectlError):
        configurations = kubectl.items("validatingwebhookconfigurations,mutatingwebhookconfigurations")
        if names := lease_webhooks(configurations):
            reason += f". These admission webhooks apply to Leases and may be the cause: {', '.join(names)}"
    return reason


def lease_webhooks(configurations: Iterable[Mapping[str, Any]]) -> list[str]:
    """Return the webhook configurations whose rules match Leases, as `kind/name` arguments for `kubectl delete`.

    Warnings list them, because the API server's own error does not name a webhook that never responds.
    """
    return [
        f"{configuration['kind'].lower()}/{configuration['metadata']['name']}"
        for configuration in configurations
        if any(
            _covers_leases(rule) for webhook in configuration.get("webhooks", ()) for rule in webhook.get("rules", ())
        )
    ]


def _covers_leases(rule: Mapping[str, Any]) -> bool:
    groups, resources = set(rule["apiGroups"]), set(rule["resources"])
    return bool(groups & {"*", GROUP} and resources & {"*", "*/*", "leases", "leases/*"})
