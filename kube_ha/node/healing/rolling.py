"""Replaces this machine when its instance template changes or its components cannot be repaired.

Only one machine is replaced at a time, and only while all other machines are healthy. The old instance takes the
cluster-wide lock, and the new instance releases the lock when it is ready. A broken template therefore stops the
rollout after one machine. This module also shuts down gracefully when the cloud terminates the machine.
"""

import json
import time
from collections.abc import Callable
from typing import Final, NoReturn

from kube_ha.node.base import size
from kube_ha.node.base.cloud import CloudError, DrainingTermination
from kube_ha.node.base.machine import Role
from kube_ha.node.base.step import Context, NotYetError
from kube_ha.node.etcd import downgrade_step as downgrade
from kube_ha.node.etcd import health
from kube_ha.node.etcd.health import Level
from kube_ha.node.etcd.lock import LockedError
from kube_ha.node.etcd.record import Keys
from kube_ha.node.healing.other_machines import (
    describe_blocking,
    describe_unhealthy,
    recorded_members,
)
from kube_ha.node.kubernetes.api import nodes
from kube_ha.node.kubernetes.api.kubectl import KubectlError, local_kubectl
from kube_ha.node.kubernetes.api_server import not_ready
from kube_ha.node.verify import roll

PURPOSE: Final = "replacement"

TEMPLATE_CHANGED: Final = "its group's template changed"

LOCK_SECONDS: Final = 600.0
"""Time after which the cluster-wide lock for a machine replacement expires. It is longer than a replacement takes on
any cloud.
"""

CHECK_SECONDS: Final = 10.0

BOOT_SECONDS: Final = 60.0
"""Time that a new machine gets to start serving before it counts as broken. A broken machine with an outdated instance
template is replaced even while other machines are unhealthy.
"""

REGISTRATION_SECONDS: Final = 600.0
"""Interval for writing this machine's name and address to the bucket again, in case the entry was deleted."""

TERMINATION_TIMEOUT_SECONDS: Final = 300.0
"""Time that the agent waits for this machine's termination after asking the cloud for it. If the machine still runs
after this time, the agent restarts.
"""

REQUEST_RETRY_SECONDS: Final = 30.0
"""Time for which the agent retries a failed request to terminate this machine. If the machine has already stopped
serving and all attempts fail, the agent restarts and the machine serves again.
"""

REQUEST_PAUSE_SECONDS: Final = 2.0


class Rolling:
    """Periodic check that replaces this machine if it is outdated or cannot be repaired. The `leave` callback stops the
    machine's components before termination.
    """

    def __init__(self, context: Context, leave: Callable[[], None]) -> None:
        self._context = context
        self._leave = leave
        self._started_at = time.monotonic()
        self._checked = 0.0
        self._registered_at = float("-inf")
        self._released = self._left = False

    def tick(self, *, healthy: bool) -> None:
        """Replace this machine if needed, or shut it down if the cloud is terminating it.

        Frequent calls are skipped. `healthy` is whether this machine is ready.
        """
        # During an update in place, the `program` step has the lock.
        may_release = healthy and not self._released and not self._context.is_updating
        if time.monotonic() - self._checked < CHECK_SECONDS and not may_release:
            return
        self._checked = time.monotonic()
        context = self._context
        try:
            self._register()
            if may_release:
                self._release()
            if context.cloud.ending():
                self._handle_termination()
                return
            context.instance = context.cloud.instance()
            if (reason := self._reason()) is not None:
                self._replace(reason)
        except LockedError as error:
            context.log.changed(
                "rolling",
                f"this machine must be replaced because {self._reason()}. The replacement is waiting for the"
                f" lock that lets only one machine change at a time: {error}",
            )
        except (CloudError, NotYetError) as error:
            if self._left:
                # Stop ticking. The volume is unmounted, and the etcd step would treat that as a wiped disk.
                raise SystemExit(
                    "the agent stopped this machine's components so that the cloud could terminate the"
                    f" machine, but a cloud API request failed: {error}. The agent is restarting to start the"
                    " components again"
                ) from None
            context.log.changed("rolling", str(error))

    def _reason(self) -> str | None:
        instance = self._context.instance
        return TEMPLATE_CHANGED if instance.is_outdated else self._context.replacement_reason

    def _register(self) -> None:
        """Register this machine's address in the object store, so that other agents can check its status."""
        if time.monotonic() - self._registered_at < REGISTRATION_SECONDS:
            return
        machine = self._context.machine
        if self._is_removed():
            return
        presence = {
            "machine": machine.name,
            "role": machine.role.value,
            "member": machine.carries_member,
            "address": machine.address,
            "authorities": machine.authorities.model_dump(mode="json"),
            "keys": machine.keys.model_dump(mode="json"),
        }
        self._context.cloud.put(Keys(machine.uid).presence(machine.name), json.dumps(presence).encode())
        self._registered_at = time.monotonic()

    def _release(self) -> None:
        if self._context.lock.release_inherited(PURPOSE):
            self._context.log(
                "rolling",
                "this new machine is ready, so the rolling update can now replace the next machine",
            )
        self._released = True

    def _handle_termination(self) -> None:
        """Stop this machine's components because the cloud is terminating the machine.

        If the stack no longer includes this machine's etcd member, first wait until the other members have removed it.
        The cloud delays the termination only briefly.
        """
        context = self._context
        if self._is_removed() and ((members := recorded_members(context)) is None or context.machine.name in members):
            context.log.changed(
                "rolling",
                "the cloud is terminating this machine. Waiting for the other etcd members to remove this member first",
            )
            if members is not None:
                context.cloud.stay()
            return
        context.log("rolling", "the cloud is terminating this machine, so the agent is stopping its components")
        self._await_drained()
        self._leave_and_terminate(context.cloud.let_go)

    def _replace(self, reason: str) -> None:
        context, lock = self._context, self._context.lock
        if self._is_removed() or self._must_wait_for_others():
            return
        with lock.hold(PURPOSE, LOCK_SECONDS):
            if reason == TEMPLATE_CHANGED:
                roll.before_leaving(context)
            # Check again with the lock held, because the previous holder may have left a machine unhealthy.
            if self._must_wait_for_others():
                return
            downgrade.prepare(context)
            context.log(
                "rolling",
                f"requesting a replacement for this machine, because {reason}",
            )
            if isinstance(cloud := context.cloud, DrainingTermination):
                self._retry(lambda: self._request_termination(cloud))
                self._await_drained()
                self._leave_and_terminate(context.cloud.let_go)
            self._leave_and_terminate(lambda: self._request_replacement(reason))

    def _request_termination(self, cloud: DrainingTermination) -> None:
        if not self._context.cloud.ending():
            self._context.lock.confirm()
            cloud.request_termination()

    def _await_drained(self) -> None:
        """Keep serving until the load balancers have removed this machine. Other machines see it as not ready."""
        context = self._context
        if isinstance(context.cloud, DrainingTermination):
            context.announce("leaving", "this machine is being replaced, and waits for the load balancer to drain it")
            context.cloud.await_drained()

    def _request_replacement(self, reason: str) -> None:
        """Ask the cloud to replace this machine.

        If the cloud is already terminating the machine, let the termination continue instead. This happens if an
        earlier request succeeded but its response was lost.
        """
        cloud = self._context.cloud
        if cloud.ending():
            cloud.let_go()
        else:
            self._context.lock.confirm()
            cloud.replace_me(reason)

    def _leave_and_terminate(self, ask: Callable[[], None]) -> NoReturn:
        """Stop this machine's components, then call `ask` to request the machine's termination from the cloud.

        If the cloud does not terminate the machine, exit so that systemd restarts the agent.
        """
        self._left = True
        self._leave()
        self._retry(ask)
        time.sleep(TERMINATION_TIMEOUT_SECONDS)
        raise SystemExit(
            f"the cloud did not terminate this machine within {TERMINATION_TIMEOUT_SECONDS:.0f} s of the request"
        )

    def _retry(self, request: Callable[[], None]) -> None:
        deadline = time.monotonic() + REQUEST_RETRY_SECONDS
        while True:
            try:
                return request()
            except CloudError as error:
                if time.monotonic() > deadline:
                    raise
                self._context.log.changed(
                    "rolling", f"the request to terminate this machine failed and will be retried: {error}"
                )
                time.sleep(REQUEST_PAUSE_SECONDS)

    def _never_served(self) -> bool:
        """Return whether this machine failed to start and was created from an outdated instance template.

        Such a machine serves no requests, so it is replaced without waiting for the other machines to be healthy.
        Otherwise, two machines that booted from the same broken template would wait for each other forever.
        """
        context, machine = self._context, self._context.machine
        if context.booted or self._reason() != TEMPLATE_CHANGED or time.monotonic() - self._started_at < BOOT_SECONDS:
            return False
        if machine.role is Role.BALANCER or not_ready(machine.address, context.paths.authority) is None:
            return False
        if not machine.carries_member or not health.reaches(machine.address, Level.LIVE):
            return True
        return all(
            health.is_healthy_voter(member.address) for member in machine.etcd.members if member.name != machine.name
        )

    def _must_wait_for_others(self) -> bool:
        if self._never_served():
            return False
        describe = describe_blocking if self._reason() == TEMPLATE_CHANGED else describe_unhealthy
        if others := describe(self._context) or self._without_network() or self._unverified():
            self._context.log.changed(
                "rolling",
                f"this machine must be replaced because {self._reason()}. It is waiting until all other"
                f" machines are healthy: {others}",
            )
        return bool(others)

    def _unverified(self) -> str:
        """Return why the application checks of a new node hold up this machine. They never hold up a repair."""
        return "" if self._context.replacement_reason else roll.reason_to_wait(self._context)

    def _without_network(self) -> str:
        """Return a message that names the other control plane nodes without the user's CNI plugin.

        A non-empty message delays this node's replacement, because the new machine might lack the plugin too. The
        message is empty if this node already lacks the plugin.
        """
        machine = self._context.machine
        if machine.role is not Role.MASTER or machine.kubernetes.pod_network or self._context.replacement_reason:
            return ""
        try:
            listed = local_kubectl(self._context, 5).items("nodes", f"--selector={nodes.CONTROL_PLANE}")
        except KubectlError:
            return ""
        lacking = [nodes.name(node) for node in listed if nodes.lacks_network(node)]
        return "" if machine.name in lacking else ", ".join(f"{name} has no pod network yet" for name in lacking)

    def _is_removed(self) -> bool:
        machine, stack = self._context.machine, size.read(self._context.cloud)
        return stack is not None and machine.carries_member and stack.is_removed(machine.name)
