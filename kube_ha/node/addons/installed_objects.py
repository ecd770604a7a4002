"""The `installed-objects` step: restore the Kubernetes objects that kube-ha and kubeadm installed.

Every control plane node runs this step without leader election, because concurrent repairs write the same content.
While nothing is damaged, a round compares cached objects, and starts no process.
"""

from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from datetime import UTC, datetime
from typing import Any, Final

from kube_ha.node.addons import aws_addons, installation, kubeadm_objects, metrics, metrics_server, storage
from kube_ha.node.addons.addons import MARKER, NAMESPACE
from kube_ha.node.addons.object_repair import api_path, plan, role_of, runs_as
from kube_ha.node.base.background import PeriodicStep
from kube_ha.node.base.step import Context
from kube_ha.node.kubernetes.api.kubectl import CACHED, Kubectl, KubectlError, ReadError, local_kubectl
from kube_ha.node.kubernetes.api.objects import Identity, Object, full_title, identity
from kube_ha.node.network.routes import raise_errors
from kube_ha.node.overload import fairness

CHECK_SECONDS: Final = 30.0
ADMINISTRATORS: Final = fairness.ADMINISTRATORS
"""Name of the admin group and of its ClusterRoleBinding. The user in the output of `kube-ha kubeconfig` belongs to this
group.
"""


class InstalledObjects(PeriodicStep):
    name = "installed-objects"
    pause_seconds = CHECK_SECONDS

    def __init__(self) -> None:
        super().__init__()
        self._declined: set[Identity] = set()
        """Objects of optional add-ons that are missing because the user has installed an alternative."""
        self._default_roles: dict[str, Object] = {}
        """Kubernetes' own roles to which the bindings refer, as last seen, by API path."""

    def look(self, context: Context) -> None:
        """Do nothing if the local API server is down, because other agent steps report that."""
        with suppress(ReadError):
            kubectl = local_kubectl(context)
            wanted = [admin_role_binding(), *of_kubeadm(context, kubectl)]
            damaged = find_damaged(kubectl, wanted)
            # A machine with an outdated template must not recreate an add-on that the new template removes.
            if not context.instance.is_outdated:
                required, optional = of_kube_ha(context)
                wanted += [*required, *optional]
                damaged += [*find_damaged(kubectl, required), *self._damaged_optional(context, kubectl, optional)]
            restore(context, kubectl, [*damaged, *self._lost_default_roles(kubectl, wanted)], wanted)

    def _damaged_optional(self, context: Context, kubectl: Kubectl, optional: Sequence[Object]) -> list[Object]:
        damaged = {identity(obj): obj for obj in find_damaged(kubectl, optional)}
        if damaged.keys() <= self._declined:
            self._declined = set(damaged)
        else:
            changes = (add_on.changes(kubectl, context.machine) for add_on in (metrics, storage))
            self._declined = damaged.keys() - {identity(obj) for to_apply, _ in changes for obj in to_apply}
        return [obj for name, obj in damaged.items() if name not in self._declined]

    def _lost_default_roles(self, kubectl: Kubectl, wanted: Sequence[Object]) -> Iterator[Object]:
        """Yield the default roles that were deleted or emptied. An API server restores them only when it starts."""
        roles = {api_path(role): role for role in (role_of(obj) for obj in wanted if "roleRef" in obj)}
        for path in roles.keys() - set(map(api_path, wanted)):
            if rules := (kubectl.read(path, **CACHED) or {}).get("rules"):
                self._default_roles[path] = {**roles[path], "rules": rules}
            elif path in self._default_roles:
                yield self._default_roles[path]


def admin_role_binding() -> dict[str, Any]:
    """Return the admin ClusterRoleBinding that kubeadm creates during `init`."""
    group = "rbac.authorization.k8s.io"
    return {
        "apiVersion": f"{group}/v1",
        "kind": "ClusterRoleBinding",
        "metadata": {"name": ADMINISTRATORS},
        "roleRef": {"apiGroup": group, "kind": "ClusterRole", "name": "cluster-admin"},
        "subjects": [{"apiGroup": group, "kind": "Group", "name": ADMINISTRATORS}],
    }


def of_kubeadm(context: Context, kubectl: Kubectl, phases: Iterable[tuple[str, ...]] | None = None) -> list[Object]:
    """Return the objects of kubeadm's phases, by default of all phases.

    During an upgrade, only the nodes with the version of the installed add-ons return objects. kube-proxy must not be
    newer than any API server.
    """
    kubernetes = context.machine.kubernetes
    marker = kubectl.read(f"/api/v1/namespaces/{NAMESPACE}/configmaps/{MARKER}") or {}
    if marker.get("data", {}).get("version", kubernetes.version) != kubernetes.version:
        return []
    chosen = [*installation.PHASES, kubeadm_objects.DNS, kubeadm_objects.PROXY] if phases is None else list(phases)
    # The user's network plugin may replace kube-proxy.
    if not kubernetes.pod_network and not kubectl.read(f"/apis/apps/v1/namespaces/{NAMESPACE}/daemonsets/kube-proxy"):
        chosen = [phase for phase in chosen if phase != kubeadm_objects.PROXY]
    return [obj for phase in chosen for obj in kubeadm_objects.of_phase(context, phase)]


def of_kube_ha(context: Context) -> tuple[list[Object], list[Object]]:
    """Return two lists of kube-ha's objects: the required objects, and those that give way to a user's alternative."""
    machine = context.machine
    on_aws = (obj for enabled, objects in aws_addons.offered(machine) if enabled for obj in objects)
    return [*installation.manifests(machine), *on_aws], [
        *(metrics_server.objects(machine) if machine.kubernetes.metrics_server else ()),
        *(storage.offered(machine) if machine.kubernetes.storage else ()),
    ]


def find_damaged(kubectl: Kubectl, wanted: Iterable[Object]) -> list[Object]:
    return [obj for obj in wanted if plan(obj, kubectl.read(api_path(obj), **CACHED))]


def restore(context: Context, kubectl: Kubectl, damaged: Iterable[Object], wanted: Sequence[Object] = ()) -> None:
    """Repair each object that a quorum read confirms as damaged.

    A workload in `wanted` is restarted if its ServiceAccount was deleted, because the deletion revoked its tokens.

    Raises:
        StepError: The API server rejected a repair. All other objects are still repaired.
    """
    errors = []
    for obj in damaged:
        if (repair := plan(obj, kubectl.read(api_path(obj)))) is None:
            continue
        try:
            if repair.replaces:
                kubectl.delete([repair.manifest])
            kubectl.apply([repair.manifest])
        except KubectlError as error:
            errors.append(f"cannot restore {full_title(obj)}, which {repair.reason}: {error}")
            continue
        context.log(InstalledObjects.name, f"restored {full_title(obj)}, which {repair.reason}")
        restarted = {"annotations": {"kubectl.kubernetes.io/restartedAt": datetime.now(UTC).isoformat()}}
        for workload in (workload for workload in wanted if runs_as(workload, obj)):
            kubectl.patch(api_path(workload), {"spec": {"template": {"metadata": restarted}}})
    raise_errors(errors)
