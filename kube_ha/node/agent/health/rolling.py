"""Replaces this machine when its group's template changes, or when its own parts cannot be mended: one of the cluster
at a time, while all others are well. Leaves gracefully when the cloud ends it.

The lock is taken by this incarnation and freed by the next one, when that is ready. A template that makes no ready
machine stops there: the others see that a machine is not ready.
"""

import json
import time
import urllib.request
from collections.abc import Callable
from typing import Any, Final, NoReturn

from kube_ha.node.agent.base.common_objects import read_record
from kube_ha.node.agent.base.kubectl import KubectlError, local
from kube_ha.node.agent.cloud import CloudError
from kube_ha.node.agent.etcd import downgrade
from kube_ha.node.agent.etcd.cluster import LIVING, answers
from kube_ha.node.agent.kubernetes import nodes
from kube_ha.node.agent.kubernetes.api_server import not_ready
from kube_ha.node.agent.step import Context, NotYetError
from kube_ha.node.boot import size
from kube_ha.node.boot.machine import Role
from kube_ha.node.etcd.etcd import metrics_url
from kube_ha.node.etcd.lock import LockedError
from kube_ha.node.etcd.record import Keys
from kube_ha.node.health import AGENT_PORT

PURPOSE: Final = "replacement"

TEMPLATE_CHANGED: Final = "its group's template changed"

LOCK_SECONDS: Final = 600.0
"""Longer than a machine takes from its end to being ready again, in any cloud."""

CHECK_SECONDS: Final = 10.0

BOOT_SECONDS: Final = 60.0
"""So long a machine that serves nobody may only be starting."""

INTRODUCTION_SECONDS: Final = 600.0
"""How often a machine says again where it is: somebody may have deleted it."""

END_SECONDS: Final = 300.0
"""How long the cloud may take to end a machine that asked for it."""

ASK_SECONDS: Final = 30.0
"""How long a machine that has left keeps asking a cloud that fails, before it serves again."""

ASK_PAUSE_SECONDS: Final = 2.0


class Rolling:
    """Looks at the template now and then. `leave` prepares all steps for the end."""

    def __init__(self, context: Context, leave: Callable[[], None]) -> None:
        self._context = context
        self._leave = leave
        self._begun = time.monotonic()
        self._checked = 0.0
        self._introduced = float("-inf")
        self._released = self._left = False

    def tick(self, *, whole: bool) -> None:
        """Called every few seconds; `whole` is whether this machine is ready."""
        if time.monotonic() - self._checked < CHECK_SECONDS and not (whole and not self._released):
            return
        self._checked = time.monotonic()
        context = self._context
        try:
            self._introduce()
            if whole and not self._released:
                self._release()
            if context.cloud.ending():
                self._end()
                return
            context.instance = context.cloud.instance()
            if (reason := self._reason()) is not None:
                self._replace(reason)
        except LockedError as error:
            context.log.changed("rolling", f"{self._reason()}; waiting: {error}")
        except (CloudError, NotYetError) as error:
            if self._left:
                # No step may tick any more: the volume is unmounted, and etcd's would take that for a wiped disk.
                raise SystemExit(f"this machine has left, and its cloud fails: starting over: {error}") from None
            context.log.changed("rolling", str(error))

    def _reason(self) -> str | None:
        """Why this machine is to be replaced, if it is."""
        instance = self._context.instance
        return TEMPLATE_CHANGED if instance.template != instance.desired_template else self._context.replacement

    def _introduce(self) -> None:
        """Say where this machine is, so that the others can ask how it is."""
        if time.monotonic() - self._introduced < INTRODUCTION_SECONDS:
            return
        machine = self._context.machine
        if self._given_up():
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
        self._introduced = time.monotonic()

    def _release(self) -> None:
        """Free the lock that the incarnation before took for its replacement by this one."""
        lock = self._context.lock
        current, _ = lock.read()
        if current is not None and current.holder == self._context.machine.name and current.purpose == PURPOSE:
            lock.acquire(PURPOSE, LOCK_SECONDS)
            lock.release()
            self._context.log("rolling", "replaced and whole: the cluster's lock is free")
        self._released = True

    def _end(self) -> None:
        """Leave because the cloud says so: it waits, but not for long, and asks nobody else."""
        context = self._context
        if self._given_up() and ((members := self._members()) is None or context.machine.name in members):
            context.log.changed("rolling", "the cloud is about to end this machine: it waits until etcd has let it go")
            if members is not None:
                context.cloud.stay()
            return
        context.log("rolling", "the cloud is about to end this machine: leaving")
        self._go(context.cloud.let_go)

    def _replace(self, reason: str) -> None:
        context, lock = self._context, self._context.lock
        if self._given_up() or self._others_unwell():
            return
        with lock.hold(PURPOSE, LOCK_SECONDS):
            # Asked again under the lock: whoever held it before may have left a machine unwell.
            if self._others_unwell():
                return
            downgrade.prepare(context)
            context.log("rolling", f"{reason}, and all others are well: asking for a replacement")
            self._go(lambda: self._ask(reason))

    def _ask(self, reason: str) -> None:
        """For a replacement; an earlier request may have arrived although its answer did not."""
        cloud = self._context.cloud
        if cloud.ending():
            cloud.let_go()
        else:
            self._context.lock.confirm()
            cloud.replace_me(reason)

    def _go(self, ask: Callable[[], None]) -> NoReturn:
        """Leave, and `ask` the cloud for the end. Without it the agent exits, and starts at its first step."""
        self._left = True
        self._leave()
        deadline = time.monotonic() + ASK_SECONDS
        while True:
            try:
                ask()
                break
            except CloudError as error:
                if time.monotonic() > deadline:
                    raise
                self._context.log.changed("rolling", f"has left, and asks the cloud again: {error}")
                time.sleep(ASK_PAUSE_SECONDS)
        time.sleep(END_SECONDS)
        raise SystemExit(f"the cloud did not end this machine within {END_SECONDS:.0f} s of being asked to")

    def _never_served(self) -> bool:
        """Whether this machine is of a template that does not work, and its end costs clients and the quorum nothing.

        One that dies while a roll is held comes back from that template too. Two such would wait for each other.
        """
        context, machine = self._context, self._context.machine
        if context.booted or self._reason() != TEMPLATE_CHANGED or time.monotonic() - self._begun < BOOT_SECONDS:
            return False
        if machine.role is Role.BALANCER or not_ready(machine.address, context.paths.authority) is None:
            return False
        if not machine.carries_member or not answers(metrics_url(machine.address, LIVING), timeout=2):
            return True
        return all(votes(member.address) for member in machine.etcd.members if member.name != machine.name)

    def _others_unwell(self) -> bool:
        if self._never_served():
            return False
        if others := self._unwell() or self._without_network():
            self._context.log.changed("rolling", f"{self._reason()}; waiting until all others are well: {others}")
        return bool(others)

    def _without_network(self) -> str:
        """Which control plane nodes lack the user's network plugin while this one has it: its successor may too."""
        machine = self._context.machine
        if machine.role is not Role.MASTER or machine.kubernetes.pod_network or self._context.replacement:
            return ""
        try:
            listed = local(self._context, 5).items("nodes", f"--selector={nodes.CONTROL_PLANE}")
        except KubectlError:
            return ""
        lacking = [nodes.name(node) for node in listed if nodes.lacks_network(node)]
        return "" if machine.name in lacking else ", ".join(f"{name} has no pod network yet" for name in lacking)

    def _unwell(self) -> str:
        """Which other machines are not ready, in words; empty when all are."""
        context, machine = self._context, self._context.machine
        stack = size.read(context.cloud)
        if stack is not None and (listed := [name for name in self._members() or () if stack.gives_up(name)]):
            return f"etcd still lists {', '.join(listed)}, which the stack has no more"
        known = self._known(stack)
        ready = {entry["machine"]: entry["machine"] == machine.name or _ready(entry) for entry in known}
        wanted = machine.kubernetes.masters if stack is None else stack.masters
        masters = {entry["machine"] for entry in known if entry["role"] == Role.MASTER}
        if len(masters) > wanted and sum(ready[name] for name in masters) >= wanted:
            # All that there are to be are ready: the others are no more. One with a member is never among them.
            gone = {name for name in masters if not ready[name] and machine.etcd.member(name) is None}
            masters -= gone
            for name in gone:
                self._forget(name)
                del ready[name]
        unwell = [f"{name} is not ready" for name, is_ready in ready.items() if not is_ready]
        if len(masters) < wanted:
            unwell.append(f"{len(masters)} of {wanted} control plane nodes are known")
        for member in machine.etcd.members:
            stays = member.name != machine.name and not (stack and stack.gives_up(member.name))
            if stays and not votes(member.address):
                unwell.append(f"etcd member {member.name} is not healthy, or has no vote yet")
        return ", ".join(unwell)

    def _known(self, stack: size.Size | None) -> list[dict[str, Any]]:
        """The machines' own records; those whose members the stack has no more are forgotten."""
        prefix = Keys(self._context.machine.uid).presence("").removesuffix(".json")
        known = [json.loads(self._context.cloud.get(entry.key)[0]) for entry in self._context.cloud.list(prefix)]
        gone = [
            entry["machine"] for entry in known if stack and entry.get("member") and stack.gives_up(entry["machine"])
        ]
        for name in gone:
            self._forget(name)
        return [entry for entry in known if entry["machine"] not in gone]

    def _members(self) -> list[str] | None:
        """etcd's members, as the cluster's record has them; None while there is none."""
        record, _ = read_record(self._context.cloud, self._context.machine.uid)
        return None if record is None else sorted(record.members)

    def _given_up(self) -> bool:
        """Whether this machine carries a member that the stack has no more."""
        machine, stack = self._context.machine, size.read(self._context.cloud)
        return stack is not None and machine.carries_member and stack.gives_up(machine.name)

    def _forget(self, name: str) -> None:
        """Remove the traces of a machine that is no more; one that is there after all says so again."""
        keys = Keys(self._context.machine.uid)
        for key in (keys.presence(name), keys.healed(name)):
            self._context.cloud.delete(key)
        self._context.log("rolling", f"the stack has no {name} any more: forgotten")


def votes(address: str) -> bool:
    """Whether the member at `address` is well, and no learner, which is as healthy."""
    return all(answers(metrics_url(address, path), timeout=2) for path in ("/health", "/readyz/non_learner"))


def _ready(entry: dict[str, str]) -> bool:
    try:
        with urllib.request.urlopen(f"http://{entry['address']}:{AGENT_PORT}/status", timeout=2) as answer:
            said = json.loads(answer.read())
            return bool(said["ready"] and said.get("fit", True))
    except (OSError, ValueError, KeyError):
        return False
