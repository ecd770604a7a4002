"""The `joining-workers` step: approve the first client certificate of each machine that is expected to join.

Every control plane node runs this step without leader election, because approval is idempotent.
"""

from contextlib import suppress
from datetime import UTC, datetime
from typing import Final

from kube_ha.node.addons.object_repair import api_path
from kube_ha.node.base.background import PeriodicStep
from kube_ha.node.base.cloud import MachineLookup, find_machines
from kube_ha.node.base.step import Context
from kube_ha.node.keys.kubelet_certificates import REQUESTS
from kube_ha.node.kubernetes.api import node_watch
from kube_ha.node.kubernetes.api.kubectl import CACHED, Kubectl, ReadError, local_kubectl
from kube_ha.node.network.routes import raise_errors
from kube_ha.node.workers import bootstrap_token, join_requests
from kube_ha.node.workers.join_requests import AUTO_APPROVAL, SIGNER

SECRETS: Final = f"/api/v1/namespaces/{bootstrap_token.NAMESPACE}/secrets"


class JoiningWorkers(PeriodicStep):
    name = "joining-workers"
    pause_seconds = 2.0

    def look(self, context: Context) -> None:
        # Other steps report an API server that is down.
        with suppress(ReadError):
            kubectl = local_kubectl(context)
            # Clusters and snapshots of earlier releases have this binding. An outdated node leaves it, because the
            # update may go back to such a release, which creates the binding only once and needs it for its workers.
            if not context.instance.is_outdated and kubectl.read(api_path(AUTO_APPROVAL), **CACHED):
                kubectl.delete([AUTO_APPROVAL])
                context.log(self.name, f"deleted the ClusterRoleBinding {AUTO_APPROVAL['metadata']['name']}")
            approve(context, kubectl)


def approve(context: Context, kubectl: Kubectl) -> None:
    """Approve all valid pending requests, then raise `StepError` if any request was invalid."""
    now = datetime.now(UTC)
    listed = kubectl.read_items(REQUESTS, fieldSelector=f"spec.signerName={SIGNER}", **CACHED)
    if not (pending := join_requests.pending(listed, now)):
        return
    names = [join_requests.requested_name(request) for request in pending]
    machines, all_nodes = find_machines(context.cloud, names), node_watch.known_nodes(context)
    tokens = {name: kubectl.read(f"{SECRETS}/{name}") for name in set(map(join_requests.token_secret_name, pending))}
    reserved = {context.machine.name, *(member.name for member in context.machine.etcd.members)}
    errors = []
    for request, name in zip(pending, names, strict=True):
        token, title = tokens[join_requests.token_secret_name(request)], request["metadata"]["name"]
        reason = join_requests.rejection_reason(
            name, token, machines.get(name), all_nodes, now,
            reserved=reserved, has_lookup=isinstance(context.cloud, MachineLookup),
        )  # fmt: skip
        if reason is None:
            kubectl("certificate", "approve", "--", title)
            context.log(JoiningWorkers.name, f"approved certificate request {title}, so that {name} can join")
        else:
            errors.append(f"certificate request {title} was not approved: {reason}")
    raise_errors(errors)
