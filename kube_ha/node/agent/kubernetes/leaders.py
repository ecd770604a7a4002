"""The step `leaders`: whether the controller manager and the scheduler can keep their leases.

A webhook that refuses or holds up writes stops both, and so all that a cluster does by itself, while each API server is
ready and each Node looks well. It is a concern only: no restart and no other machine would help.
"""

from collections.abc import Iterable, Mapping
from contextlib import suppress
from typing import Any, Final

from kube_ha.node.agent.base.background import Looking
from kube_ha.node.agent.base.kubectl import KUBECONFIG, Kubectl, KubectlError, local, others
from kube_ha.node.agent.base.reader import Reader, ReadError
from kube_ha.node.agent.step import Context, StepError
from kube_ha.node.kubernetes import cloud_controller
from kube_ha.node.remedies import Part

LED: Final = (Part.CONTROLLER_MANAGER, Part.SCHEDULER, cloud_controller.NAME)
"""Their leases have the same names; the last is there only where the cloud has one."""

GROUP: Final = "coordination.k8s.io"
NAMESPACE: Final = "kube-system"

LOOK_SECONDS: Final = 4.0

ANSWER_SECONDS: Final = 5
"""So long a leader waits for a renewal: half its renew deadline (client-go's `NewFromKubeconfig`)."""

TRY_AFTER: Final = 1
"""Looks in a row that find a lease unchanged before a write of it is tried. Leaders renew every 2 s."""

IDLE_AFTER: Final = 15
"""The same before it is said although writes work: a leader that died is followed after up to 24 s, and a container
that ended several times, as while the API was away, waits for its next start."""


class Leaders(Looking):
    """Looks from each master, by its own API server while that answers."""

    name = "leaders"
    pause_seconds = LOOK_SECONDS

    def __init__(self) -> None:
        super().__init__()
        self._unchanged: Mapping[str, tuple[str, int]] = {}

    def look(self, context: Context) -> None:
        """Once. Without an API server that answers, nothing is known, and others say so. Raises `StepError`."""
        kubectl, versions = read(context)
        context.refusal = None
        self._unchanged = counted(self._unchanged, versions)
        late = [name for name, (_, looks) in self._unchanged.items() if looks >= TRY_AFTER]
        if kubectl is None or not late:
            return
        names = ", ".join(late)
        context.refusal = refused(kubectl, late[0])
        if context.refusal is not None:
            raise StepError(f"nobody renews the lease of {names}, as it cannot be written: {context.refusal}")
        if idle := [name for name in late if self._unchanged[name][1] >= IDLE_AFTER]:
            raise StepError(f"nobody renews the lease of {', '.join(idle)}, though it can be written")


def counted(before: Mapping[str, tuple[str, int]], versions: Mapping[str, str]) -> Mapping[str, tuple[str, int]]:
    """Each lease's version, and how many looks in a row found it unchanged.

    Looks and not seconds: clocks differ, and a machine that was paused has seen nothing meanwhile.
    """
    return {
        name: (version, before[name][1] + 1 if name in before and before[name][0] == version else 0)
        for name, version in versions.items()
    }


def read(context: Context) -> tuple[Kubectl | None, Mapping[str, str]]:
    """An API server that answers, and the version of each lease that there is."""
    if (context.paths.root / KUBECONFIG).is_file():
        for elsewhere, kubectl in enumerate((local(context, ANSWER_SECONDS), others(context, ANSWER_SECONDS))):
            with suppress(ReadError):
                found = Reader(context, others=bool(elsewhere)).items(f"/apis/{GROUP}/v1/namespaces/{NAMESPACE}/leases")
                versions = {one["metadata"]["name"]: one["metadata"]["resourceVersion"] for one in found}
                return kubectl, {name: versions[name] for name in LED if name in versions}
    return None, {}


def unwritable(context: Context) -> str | None:
    """Why no lease can be written now, though an API server answers."""
    kubectl, versions = read(context)
    return refused(kubectl, next(iter(versions))) if kubectl is not None and versions else None


def refused(kubectl: Kubectl, lease: str) -> str | None:
    """Why a write of it fails, or takes longer than a leader waits; None where it works.

    By a dry run, which asks webhooks as a write does and leaves etcd alone.
    """
    try:
        kubectl("patch", "lease", lease, f"--namespace={NAMESPACE}", "--dry-run=server", "--type=merge", "--patch={}")
    except KubectlError as error:
        words = str(error)
    else:
        return None
    with suppress(KubectlError):
        found = kubectl.items("validatingwebhookconfigurations,mutatingwebhookconfigurations")
        if names := asked_about_leases(found):
            words += f"; asked about leases: {', '.join(names)}"
    return words


def asked_about_leases(configurations: Iterable[Mapping[str, Any]]) -> list[str]:
    """Those with a webhook for leases, as `kubectl delete` takes them. A webhook that is silent is in no answer."""
    return [
        f"{one['kind'].lower()}/{one['metadata']['name']}"
        for one in configurations
        if any(_covers_leases(rule) for webhook in one.get("webhooks", ()) for rule in webhook.get("rules", ()))
    ]


def _covers_leases(rule: Mapping[str, Any]) -> bool:
    groups, resources = set(rule["apiGroups"]), set(rule["resources"])
    return bool(groups & {"*", GROUP} and resources & {"*", "*/*", "leases", "leases/*"})
