"""The `addons` step: once the API server responds, set up this machine's Node, its pod network and the add-ons."""

import time
from collections.abc import Sequence
from datetime import UTC, datetime
from typing import Final

from kube_ha.node.addons.installation import STEP, addon_images, addons_lock, fingerprint, install, should_install
from kube_ha.node.base import size
from kube_ha.node.base.cloud import CloudError
from kube_ha.node.base.machine import Machine, Role
from kube_ha.node.base.step import Context, NotYetError, Step
from kube_ha.node.base.waiting import attempts
from kube_ha.node.boot import images
from kube_ha.node.etcd.lock import ClusterLock, LockedError
from kube_ha.node.keys.master_keys import secret
from kube_ha.node.kubernetes import kubelet, taint
from kube_ha.node.kubernetes.api import nodes
from kube_ha.node.kubernetes.api.kubectl import Kubectl, KubectlError, local_kubectl
from kube_ha.node.kubernetes.api_server import not_ready
from kube_ha.node.kubernetes.phases import KubeadmError, kubeadm_init
from kube_ha.node.network.pod_network import configure

CHECK_SECONDS: Final = 60.0
UNHEALTHY_CHECK_SECONDS: Final = 5.0
NODE_SECONDS: Final = 5.0
"""Time that the agent waits for this machine's Node to register or become Ready. After this time, the agent raises
`NotYetError` and tries again later.
"""
ABSENT_ROUNDS: Final = 4
"""Number of consecutive timeouts while waiting for this machine's Node before the agent restarts the kubelet. A kubelet
normally registers its Node within seconds.
"""
REGISTRATION_SECONDS: Final = 30.0
"""Time that a restarted kubelet gets to register its Node. It doubles with each further restart.

Before the kubelet registers, it spends about 3 s on each container that has just ended.
"""
MAX_REGISTRATION_SECONDS: Final = 480.0
SUBJECT: Final = "node"


class Addons(Step):
    """Agent step that installs the cluster's add-ons. During an upgrade, it installs the add-ons that match the oldest
    Kubernetes version among the control plane nodes.
    """

    name = STEP

    def __init__(self) -> None:
        self._checked = 0.0
        self._unhealthy_reason: str | None = None
        self._lock: ClusterLock | None = None
        self._registration_seconds = self._registration_deadline = 0.0
        self._generation = 0
        """The last etcd restore after which the add-ons were checked."""
        self._pod_range: str | None = None
        """The pod range that this machine's Node had at the last check."""
        self._absent = 0
        """Number of consecutive timeouts while waiting for this machine's Node to register."""

    def applies(self, machine: Machine) -> bool:
        return machine.role is Role.MASTER

    def run(self, context: Context) -> None:
        kubectl = local_kubectl(context)
        self._generation = context.restored_generation
        try:
            node = self._own_node(context, kubectl)
            if nodes.belongs_to_another_machine(node, context.machine.provider_id):
                raise NotYetError(self._await_registration(reregister(context, kubectl)))
            self._pod_range = nodes.pod_cidr(node)
            join_pod_network(context, node)
            mark_control_plane(context, node)
            self._install(context, kubectl)
            images.substitute_missing(context, addon_images(kubectl))
            if context.machine.kubernetes.pod_network:
                wait_until_ready(kubectl, context.machine.name)
        except (KubectlError, KubeadmError, NotYetError) as error:
            # A retry fixes the usual causes: a write conflict with another node, or a brief loss of etcd.
            if context.write_rejection is None:
                raise NotYetError(str(error)) from None
            # A user's webhook rejects writes. This node can still serve, and must not block the replacement of other
            # nodes.
            self._unhealthy_reason = str(error)
            context.log(
                self.name,
                f"postponed the setup of the Node and the add-ons until the API server accepts writes: {error}",
            )
        self._checked = time.monotonic()

    def _own_node(self, context: Context, kubectl: Kubectl) -> nodes.Node:
        """Return this machine's Node, or raise `NotYetError`. Restart the kubelet if the Node stays missing.

        A kubelet registers only at startup, when the Node of the replaced machine may still exist. If the cloud
        controller manager deletes that old Node later, only a kubelet restart creates a new Node.
        """
        try:
            node = wait_for_node(kubectl, context.machine.name)
        except NotYetError:
            self._absent += 1
            if self._absent % ABSENT_ROUNDS == 0 and kubectl.get("node", context.machine.name) is None:
                context.log(self.name, self._register(context))
            raise
        self._absent = 0
        return node

    def _register(self, context: Context) -> str:
        if time.monotonic() < self._registration_deadline:
            return "waiting for the restarted kubelet to register this machine's Node"
        return self._await_registration(register(context))

    def _await_registration(self, message: str) -> str:
        """Start the wait for a kubelet that was just restarted, and return `message`."""
        seconds = min(2 * self._registration_seconds or REGISTRATION_SECONDS, MAX_REGISTRATION_SECONDS)
        self._registration_seconds, self._registration_deadline = seconds, time.monotonic() + seconds
        return message

    def tick(self, context: Context) -> str | None:
        interval = CHECK_SECONDS if self._unhealthy_reason is None else UNHEALTHY_CHECK_SECONDS
        is_restored = (
            self._generation != context.restored_generation
            and not_ready(context.machine.address, context.paths.authority) is None
        )
        # A Node that registers again gets a new range. Until the next check, its pods get addresses that do not work.
        own_node = (context.watched_nodes or {}).get(context.machine.name)
        pod_range = (nodes.pod_cidr(own_node) if own_node else None) or self._pod_range
        if is_restored or pod_range != self._pod_range or time.monotonic() - self._checked > interval:
            self._checked, self._pod_range = time.monotonic(), pod_range
            if is_restored:
                self._generation = context.restored_generation
            kubectl = local_kubectl(context)
            try:
                all_nodes = control_plane_nodes(kubectl, context.machine.name)
                self._unhealthy_reason = self._reconcile(context, kubectl, all_nodes)
            except (KubectlError, KubeadmError, CloudError, NotYetError) as error:
                self._unhealthy_reason = str(error)
        # The `leaders` step reports rejected writes as a warning. Replacing the machine would not help.
        return None if context.write_rejection is not None else self._unhealthy_reason

    def _reconcile(self, context: Context, kubectl: Kubectl, all_nodes: Sequence[nodes.Node]) -> str | None:
        own_node = next((node for node in all_nodes if nodes.name(node) == context.machine.name), None)
        if own_node is None:
            # The Node was deleted manually, or while this machine was unreachable for a long time.
            return self._register(context)
        if nodes.belongs_to_another_machine(own_node, context.machine.provider_id):
            return self._await_registration(reregister(context, kubectl))
        self._registration_seconds = self._registration_deadline = 0.0
        join_pod_network(context, own_node)
        mark_control_plane(context, own_node)
        delete_lost_nodes(context, kubectl, all_nodes)
        # After a restore, the add-ons are outdated or belong to the stack that took the snapshot.
        self._install(context, kubectl)
        if len(nodes.versions(filter(nodes.has_agent, all_nodes))) > 1:
            # During a downgrade, other nodes may have installed older add-ons since this machine started.
            images.substitute_missing(context, addon_images(kubectl))
        return check_node_ready(context, own_node)

    def _install(self, context: Context, kubectl: Kubectl) -> None:
        token = secret(context, "bootstrap-token", "token")["token"]
        expected_fingerprint = fingerprint(context, token)
        if not should_install(context, kubectl, expected_fingerprint):
            return
        self._lock = self._lock or addons_lock(context)
        try:
            with self._lock.hold("install addons", seconds=60):
                if should_install(context, kubectl, expected_fingerprint):
                    install(context, kubectl, token, expected_fingerprint)
                    context.log(self.name, f"installed add-ons for {context.machine.kubernetes.version}")
        except LockedError as error:
            raise NotYetError(str(error)) from None


def control_plane_nodes(kubectl: Kubectl, own_name: str) -> list[nodes.Node]:
    """Return the control plane Nodes. Include this machine's Node even if it has no control plane label yet."""
    labelled: list[nodes.Node] = list(kubectl.items("nodes", f"--selector={nodes.CONTROL_PLANE}"))
    own = None if own_name in map(nodes.name, labelled) else kubectl.get("node", own_name)
    return [*labelled, own] if own else labelled


def delete_lost_nodes(context: Context, kubectl: Kubectl, all_nodes: Sequence[nodes.Node]) -> None:
    """Delete the control plane Nodes whose machines were removed from the stack or have been gone for long."""
    if all(map(nodes.ready, all_nodes)):
        return
    try:
        stack = size.read(context.cloud)
    except CloudError:
        stack = None
    kept = [context.machine.name, *(member.name for member in context.machine.etcd.members)]
    for name in nodes.lost_control_plane_nodes(all_nodes, kept, datetime.now(UTC), stack.masters if stack else None):
        kubectl("delete", "node", name, "--ignore-not-found", "--wait=false")
        context.log(STEP, f"deleted Node {name}: its machine no longer exists")


def wait_for_node(kubectl: Kubectl, name: str) -> nodes.Node:
    """Return the Node once it has a pod CIDR, or raise `NotYetError`."""
    for _ in attempts(NODE_SECONDS, 0.5):
        if (node := kubectl.get("node", name)) is not None and nodes.pod_cidr(node) is not None:
            return node
    raise NotYetError(
        "waiting for the controller manager to assign a podCIDR to this machine's Node"
        if node
        else "this machine's Node is not registered yet"
    )


def register(context: Context) -> str:
    """Restart the kubelet, which registers its Node only at startup. Return a log message."""
    context.services.restart(kubelet.UNIT, wait=False)
    return "this machine's Node was missing, so the agent restarted the kubelet to register it again"


def reregister(context: Context, kubectl: Kubectl) -> str:
    """Delete the previous machine's Node and make the kubelet register again. Return a log message."""
    kubectl("delete", "node", context.machine.name, "--wait=false")
    context.services.restart(kubelet.UNIT, wait=False)
    return (
        "the Node with this machine's name belonged to the previous machine. The agent deleted that Node and"
        " restarted the kubelet to register a new one"
    )


def wait_until_ready(kubectl: Kubectl, name: str) -> None:
    for _ in attempts(NODE_SECONDS, 0.5):
        if (node := kubectl.get("node", name)) is not None and nodes.ready(node):
            return
    raise NotYetError(
        f"this machine's Node is not Ready: {nodes.why_not_ready(node) if node else 'the Node does not exist'}"
    )


def check_node_ready(context: Context, node: nodes.Node) -> str | None:
    """Return an error message if the Node is NotReady, or None.

    With a user-installed CNI plugin, NotReady only causes a warning and the result is None. Such a node can still serve
    the API.
    """
    context.warnings.pop(SUBJECT, None)
    if nodes.ready(node):
        return None
    reason = f"this machine's Node is not Ready: {nodes.why_not_ready(node)}"
    if context.machine.kubernetes.pod_network:
        return reason
    context.warnings[SUBJECT] = reason
    return None


def join_pod_network(context: Context, node: nodes.Node) -> None:
    if context.machine.kubernetes.pod_network and (cidr := nodes.pod_cidr(node)) is not None:
        configure(context, cidr)


def mark_control_plane(context: Context, node: nodes.Node) -> None:
    """Add the control plane labels and taint to this machine's Node, because a kubelet may not set them itself.

    Skip a Node that already has the control plane label, so that a user can remove the taint to schedule pods there.
    """
    if not nodes.has_agent(node):
        kubeadm_init(context, ("mark-control-plane",))
    taint.follow_setting(context, node)
