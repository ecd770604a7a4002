"""A control plane node's work once its API server answers: its Node, its pod network, the cluster's add-ons."""

import hashlib
import json
import time
from collections.abc import Sequence
from datetime import UTC, datetime
from itertools import chain
from typing import Any, Final

from kube_ha.node.agent.base.files import write
from kube_ha.node.agent.base.kubectl import Kubectl, KubectlError, local
from kube_ha.node.agent.cloud import CloudError
from kube_ha.node.agent.kubernetes import dns_version, metrics, nodes, of_aws, storage
from kube_ha.node.agent.kubernetes.master_keys import secret
from kube_ha.node.agent.kubernetes.phases import KubeadmError, kubeadm_init
from kube_ha.node.agent.kubernetes.pod_network import configure
from kube_ha.node.agent.machine import host, images
from kube_ha.node.agent.step import Context, NotYetError, Step
from kube_ha.node.boot.machine import Machine, Role
from kube_ha.node.etcd.lock import ClusterLock, LockedError
from kube_ha.node.kubernetes import (
    addons,
    autoscaler,
    cloud_controller,
    ebs,
    kubeadm,
    kubelet,
    local_storage,
    metrics_server,
    monitoring,
    network_policies,
)

CHECK_SECONDS: Final = 60.0
UNWELL_CHECK_SECONDS: Final = 5.0
NODE_SECONDS: Final = 5.0
"""How long one run waits for the Node before it says so."""
ABSENT_ROUNDS: Final = 4
"""A kubelet that has time registers within seconds."""
SUBJECT: Final = "node"
OURS: Final = (
    "kube-proxy",
    "coredns",
    network_policies.NAME,
    cloud_controller.NAME,
    metrics_server.NAME,
    local_storage.NAME,
    ebs.CONTROLLER,
    ebs.NODE,
    autoscaler.NAME,
)
"""Addons whose images machines bring along."""
PHASES: Final = (("upload-config", "all"), ("bootstrap-token",))


class Addons(Step):
    """Idempotent, and of the oldest version that a master has."""

    name = "addons"

    def __init__(self) -> None:
        self._checked = 0.0
        self._unwell: str | None = None
        self._lock: ClusterLock | None = None
        self._absent = 0
        """How often in a row this machine's Node was not there."""

    def applies(self, machine: Machine) -> bool:
        return machine.role is Role.MASTER

    def run(self, context: Context) -> None:
        kubectl = local(context)
        try:
            node = self._own_node(context, kubectl)
            if nodes.of_another_machine(node, context.machine.provider_id):
                raise NotYetError(register_anew(context, kubectl))
            join_pod_network(context, node)
            mark_control_plane(context, node)
            self._install(context, kubectl)
            images.borrow(context, of_addons(kubectl))
            if context.machine.kubernetes.pod_network:
                wait_until_ready(kubectl, context.machine.name)
        except (KubectlError, KubeadmError, NotYetError) as error:
            # Another master's write came first, or the API server lost etcd for a moment: the same again does it.
            if context.refusal is None:
                raise NotYetError(str(error)) from None
            # A webhook of a user's refuses writes: this master serves as it is, and others may be replaced.
            self._unwell = str(error)
            context.log(self.name, f"put off until writes are taken: {error}")
        self._checked = time.monotonic()

    def _own_node(self, context: Context, kubectl: Kubectl) -> nodes.Node:
        """This machine's Node. Raises `NotYetError`.

        A kubelet registers only when it starts, or finds the Node of the machine before. If the cloud's controller
        manager deletes that one afterwards, the kubelet has to start again.
        """
        try:
            node = wait_for_node(kubectl, context.machine.name)
        except NotYetError:
            self._absent += 1
            if self._absent % ABSENT_ROUNDS == 0 and kubectl.get("node", context.machine.name) is None:
                context.log(self.name, register(context))
            raise
        self._absent = 0
        return node

    def tick(self, context: Context) -> str | None:
        every = CHECK_SECONDS if self._unwell is None else UNWELL_CHECK_SECONDS
        if time.monotonic() - self._checked > every:
            self._checked = time.monotonic()
            kubectl = local(context)
            try:
                found = kubectl.items("nodes")
                self._unwell = self._look_after(context, kubectl, found)
            except (KubectlError, KubeadmError, CloudError, NotYetError) as error:
                self._unwell = str(error)
        # Refused writes are a concern of `leaders`, and a new machine would not help.
        return None if context.refusal is not None else self._unwell

    def _look_after(self, context: Context, kubectl: Kubectl, found: Sequence[nodes.Node]) -> str | None:
        me = next((node for node in found if nodes.name(node) == context.machine.name), None)
        if me is None:
            # Deleted by hand, or while this machine was silent for long.
            return register(context)
        if nodes.of_another_machine(me, context.machine.provider_id):
            return register_anew(context, kubectl)
        join_pod_network(context, me)
        mark_control_plane(context, me)
        kept = [context.machine.name, *(member.name for member in context.machine.etcd.members)]
        for name in nodes.gone(found, kept, datetime.now(UTC)):
            kubectl("delete", "node", name, "--wait=false")
            context.log(self.name, f"Node {name} deleted: its machine is gone")
        # After a restore they are those of the snapshot's time, and of its stack.
        self._install(context, kubectl)
        if len(nodes.versions(filter(nodes.has_agent, found))) > 1:
            # On the way back others have installed older ones since this machine began.
            images.borrow(context, of_addons(kubectl))
        return unready(context, me)

    def _install(self, context: Context, kubectl: Kubectl) -> None:
        """The cluster's addons, by one master at a time and unless they are there already."""
        token = secret(context, "bootstrap-token", "token")["token"]
        wanted = fingerprint(context, token)
        if not wants_install(context, kubectl, wanted):
            return
        self._lock = self._lock or lock_of(context)
        try:
            with self._lock.hold("install addons", seconds=60):
                if wants_install(context, kubectl, wanted):
                    install(context, kubectl, token, wanted)
                    context.log(self.name, f"installed for {context.machine.kubernetes.version}")
        except LockedError as error:
            raise NotYetError(str(error)) from None


def lock_of(context: Context) -> ClusterLock:
    """A lock of its own: the cluster's lock may be held by a change that waits for this very master."""
    return ClusterLock(context.cloud, f"clusters/{context.machine.uid}/addons-lock.json", context.machine.name)


def fingerprint(context: Context, token: str) -> str:
    """A hash of the add-ons' inputs."""
    machine, found = context.machine, host.detect(context.paths.root)
    inputs = [
        kubeadm.cluster(machine),
        kubelet.render(machine, found),
        kubeadm.proxy(machine, found),
        addons.dns_patch(machine.kubernetes),
        manifests(machine),
        [machine.kubernetes.metrics_server, metrics_server.objects(machine)],
        [machine.kubernetes.storage, storage.offered(machine)],
        of_aws.offered(machine),
        hashlib.sha256(json.dumps(kubeadm.token(token)).encode()).hexdigest(),
        # It is in cluster-info, by which workers join.
        context.paths.authority.read_text(),
    ]
    return hashlib.sha256(json.dumps(inputs, sort_keys=True).encode()).hexdigest()


def manifests(machine: Machine) -> list[dict[str, Any]]:
    """Objects beyond kubeadm's addons."""
    return [
        *addons.manifests(machine.kubernetes),
        *cloud_controller.manifests(machine),
        *network_policies.manifests(machine),
        *monitoring.manifests(machine),
    ]


def of_addons(kubectl: Kubectl) -> list[str]:
    """The images of the addons as they are installed."""
    found = kubectl.items("daemonsets,deployments", f"--namespace={addons.NAMESPACE}")
    return [
        container["image"]
        for one in found
        if one["metadata"]["name"] in OURS
        for container in one["spec"]["template"]["spec"]["containers"]
    ]


def wants_install(context: Context, kubectl: Kubectl, wanted: str) -> bool:
    """Whether the addons are not there as this machine would install them, and it may."""
    marker = kubectl.get("configmap", addons.MARKER, f"--namespace={addons.NAMESPACE}")
    installed = (marker or {}).get("data", {})
    if installed.get("fingerprint") == wanted:
        return False
    if marker is not None and context.instance.template != context.instance.desired_template:
        # A master that is about to be replaced does not put back what its successors brought.
        return False
    found = kubectl.items("nodes", f"--selector={nodes.CONTROL_PLANE}")
    versions = nodes.versions(found)
    return addons.may_install(context.machine.kubernetes.version, versions)


def install(context: Context, kubectl: Kubectl, token: str, wanted: str) -> None:
    """kubeadm's uploads and addons, ours, then the mark that they are there."""
    # In memory only, and away afterwards: it holds the token.
    configuration = context.paths.run / "kubeadm-with-token.yaml"
    write(configuration, kubeadm.render(context.machine, host.detect(context.paths.root), token).encode())
    try:
        dns_version.go_back(context, kubectl, configuration)
        for phase in (*PHASES, ("addon", "coredns" if proxy_replaced(kubectl, context.machine) else "all")):
            kubeadm_init(context, phase, configuration)
    finally:
        configuration.unlink()
    put_objects(kubectl, context.machine)
    kubectl.apply([addons.marker(context.machine.kubernetes.version, wanted)])


def proxy_replaced(kubectl: Kubectl, machine: Machine) -> bool:
    """Whether kube-proxy was installed and deleted, as a network plugin of the user's that replaces it asks for."""
    namespace = f"--namespace={addons.NAMESPACE}"
    return (
        not machine.kubernetes.pod_network
        and kubectl.get("configmap", addons.MARKER, namespace) is not None
        and kubectl.get("daemonset", "kube-proxy", namespace) is None
    )


def put_objects(kubectl: Kubectl, machine: Machine) -> None:
    """Objects beyond kubeadm's addons, and none that a stack does without. Each call takes a booting machine long."""
    optional = [add_on.changes(kubectl, machine) for add_on in (metrics, storage, of_aws)]
    unwanted = [] if network_policies.enforced(machine) else network_policies.objects()
    kubectl.apply([*manifests(machine), *chain.from_iterable(made for made, _ in optional)])
    if gone := [*unwanted, *chain.from_iterable(gone for _, gone in optional)]:
        kubectl.delete(gone)


def wait_for_node(kubectl: Kubectl, name: str) -> nodes.Node:
    """This machine's Node, with a pod CIDR. Raises `NotYetError`."""
    end = time.monotonic() + NODE_SECONDS
    while True:
        node = kubectl.get("node", name)
        if node is not None and nodes.pod_cidr(node) is not None:
            return node
        if time.monotonic() > end:
            raise NotYetError("this machine's Node has no podCIDR" if node else "this machine's Node is not there")
        time.sleep(0.5)


def register(context: Context) -> str:
    """Have the kubelet make this machine's Node, which it does only when it starts; what was done."""
    context.services.restart(kubelet.UNIT, wait=False)
    return "this machine's Node was missing; kubelet restarted"


def register_anew(context: Context, kubectl: Kubectl) -> str:
    """Have the kubelet make this machine's Node anew, in place of that of the machine before; what was done."""
    kubectl("delete", "node", context.machine.name, "--wait=false")
    # It registers only when it starts.
    context.services.restart(kubelet.UNIT, wait=False)
    return "this machine's Node was of the machine before; deleted, kubelet restarted"


def wait_until_ready(kubectl: Kubectl, name: str) -> None:
    """Until this machine's Node is Ready. Raises `NotYetError`."""
    end = time.monotonic() + NODE_SECONDS
    while True:
        node = kubectl.get("node", name)
        if node is not None and nodes.ready(node):
            return
        if time.monotonic() > end:
            raise NotYetError(f"Node: {nodes.why_not_ready(node) if node else 'not there'}")
        time.sleep(0.5)


def unready(context: Context, node: nodes.Node) -> str | None:
    """Why this machine is not well while its Node is not Ready. If the user's plugin makes the pod network, a Node
    without it is the user's to look after, and no reason not to serve the API."""
    context.concerns.pop(SUBJECT, None)
    if nodes.ready(node):
        return None
    words = f"Node: {nodes.why_not_ready(node)}"
    if context.machine.kubernetes.pod_network:
        return words
    context.concerns[SUBJECT] = words
    return None


def join_pod_network(context: Context, node: nodes.Node) -> None:
    """The pod network and its route, from the Node's pod CIDR; nothing before it has one."""
    if context.machine.kubernetes.pod_network and (cidr := nodes.pod_cidr(node)) is not None:
        configure(context, cidr)


def mark_control_plane(context: Context, node: nodes.Node) -> None:
    """The role's labels and taint, which a kubelet may not give itself. Both come at once, and whoever takes the taint
    away later wants pods there."""
    if not nodes.has_agent(node):
        kubeadm_init(context, ("mark-control-plane",))
