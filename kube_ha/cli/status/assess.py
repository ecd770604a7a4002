"""Decides whether a cluster is healthy, and what to do about each problem. Does no I/O."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Final

from kube_ha.cli.status import causes, incident, subjects
from kube_ha.cli.status.model import Instance, Issue, MachineStatus, Observations, Report
from kube_ha.cli.upgrades import held_drains
from kube_ha.components.aws.images import OLD_IMAGE_DAYS
from kube_ha.control_plane import exposed_keys
from kube_ha.node.base import codes
from kube_ha.node.base.cloud import OUTAGES
from kube_ha.node.base.machine import Role
from kube_ha.node.base.messages import describe_phase
from kube_ha.node.etcd.reserve import IS_FULL
from kube_ha.node.healing.group_report import FAILING
from kube_ha.node.healing.heartbeat import STALE_SECONDS, Heartbeat
from kube_ha.node.healing.remedies import Part
from kube_ha.node.kubernetes.api import nodes
from kube_ha.node.overload.subjects import CAUSES, OTHER_MEMORY, STRAINED
from kube_ha.operations.base.stack_state import is_managed
from kube_ha.settings.state.records import Declaration

WORKER: Final = "worker"
MAX_NAMES: Final = 5
VICTIMS: Final = ("aggregated-apis", "leaders", "kube-apiserver", "kube-controller-manager", "kube-scheduler")
"""Subjects of the warnings that an overload also causes. Their usual advice would then mislead."""

READ_LOG: Final = "Read the agent's log: `kube-ha logs {machine} --stack {stack}`"
FIX_LAUNCH: Final = "Remove the cause of the failed launch, or choose another instance type. The cloud keeps trying"
AWAIT_INSTANCE: Final = "The machine is replaced automatically. Wait with `kube-ha status --stack {stack} --wait`"
LIST_PODS: Final = "Check `kubectl get pods --namespace kube-system`"
RESTART_ADD_ON: Final = "Remove the stated cause, then run `kubectl rollout restart {} --namespace kube-system`"
CORRECT_ERROR: Final = "Correct the setting or the file that the error names. The component then restarts by itself"
AWAIT_RESTART: Final = (
    "The agent restarts the component. If that does not help, read"
    " `kube-ha logs {{machine}} --stack {{stack}} --component {}`"
)
SILENT: Final = "the agent is not reporting"
RETEST: Final = "Run `kube-ha snapshot --stack {stack}`, then `kube-ha verify-snapshot --stack {stack}`"
CHECK_LINK: Final = "Check the network traffic of {machine} and its bandwidth limit"
NEXT_STEPS: Final = {
    **dict.fromkeys((incident.ETCD_EXIT, *incident.EXITS), CORRECT_ERROR),
    **{str(part): AWAIT_RESTART.format(part) for part in Part},
    "aggregated-apis": "Repair the Service behind the aggregated API, or delete its APIService with kubectl",
    "backup-space": "Enlarge the disk of {machine}, or shorten kube-ha:backups.retention",
    "bucket-copy": "Check that {machine} reaches the bucket, and the settings in kube-ha:backups.bucket",
    "changes-proof": "Run `kube-ha snapshot --stack {stack}`, so that point-in-time restores have a new snapshot",
    "checks-failed": "Revert or correct the change, then run `kube-ha up --stack {stack}`",
    "checks-pending": "Wait a minute. The update continues when the checks have passed",
    "checks-refused": "`kube-ha verify --stack {stack}` names the policy. To accept this, use kube-ha:skipChecks",
    "clock": "Repair time synchronization on {machine}",
    "disk": "Free disk space on {machine}, or give it a larger disk",
    "disk-speed": "Check what else writes to the disk of {machine}, and the disk's IOPS limit",
    "configuration-rejected": "Correct or revert the settings, then run `kube-ha up --stack {stack}`",
    "dns": RESTART_ADD_ON.format("deployment/coredns"),
    "dns-memory": "Raise kube-ha:clusterDns.memoryMb, then run `kube-ha up --stack {stack}`",
    "stray-manifest": "Move the file out of that directory on {machine}. The pod then restarts",
    "unreadable-object": "Delete the key from etcd, and create the object again (docs/on-call.md#an-unreadable-object)",
    "kube-proxy": RESTART_ADD_ON.format("daemonset/kube-proxy"),
    "leaders": f"{LIST_PODS}. If the message names a webhook configuration, delete that with `kubectl delete` instead",
    "link-speed": CHECK_LINK,
    "many-crds": "Stop the client that creates the CustomResourceDefinitions. Find the client in the audit log",
    "many-events": "Stop the client that creates the Events. To find the client, run `kubectl get --raw"
    " '/api/v1/events?limit=100'`",
    "many-namespaces": "Stop the client that creates the Namespaces. Find the client in the audit log",
    FAILING: "Read the instance's console with `kube-ha logs INSTANCE --stack {stack}`. If a change caused this, revert"
    " it and run `kube-ha up --stack {stack}`",
    "pods-cut-off": "Find the cause with `kube-ha verify --stack {stack} --node NAME`",
    "proof": RETEST,
}
"""Maps the subject of a node agent's warning to the advice that `kube-ha status` prints with the warning.

For any other subject, the advice is to read the agent's log (`READ_LOG`).
"""


def assess(observed: Observations) -> Report:
    managed = is_managed(observed.declaration)
    machines = [] if managed else list(machine_statuses(observed))
    current = [machine.name for machine in machines if current_heartbeat(observed, machine.name)]
    heartbeats = {name: observed.heartbeats[name] for name in current}
    workers = [node for node in observed.nodes if managed or not nodes.has_agent(node)]
    problems = [
        *cluster_problems(replace(observed, heartbeats=heartbeats), machines),
        *agent_issues(observed.stack, heartbeats, outages=True),
    ]
    overload = list(causes.find(observed.stack, heartbeats))
    warnings = [
        *overload,
        *agent_issues(observed.stack, heartbeats, outages=False),
        *other_warnings(observed, heartbeats),
    ]
    not_joined = workers_without_nodes(observed)
    outdated_workers = [
        instance.machine or instance.id
        for instance in observed.instances or ()
        if instance.role == WORKER and (instance.outdated or instance in not_joined)
    ]
    return Report(
        stack=observed.stack,
        time=observed.time,
        healthy=not problems,
        api_reachable=not observed.api_error,
        machines=machines,
        managed_parts=observed.parts,
        etcd_members=0 if managed else len(observed.declaration["members"]),
        workers=len(workers) + len(not_joined),
        patches_checked=observed.patches_checked,
        missing_fixes=[f"{entry.name} {entry.fix}" for entry in observed.missing_fixes],
        needs_reboot=[instance.machine for instance in observed.instances or () if instance.reboot_reason],
        ready_workers=sum(map(nodes.ready, workers)),
        worker_versions=sorted(version.removeprefix("v") for version in nodes.versions(workers)),
        snapshot=observed.snapshot,
        restore_test=observed.proof,
        certificate_expiry=min(filter(None, (beat.certificate_expiry for beat in heartbeats.values())), default=None),
        updating=[
            *(machine.name for machine in machines if machine.outdated),
            *(name for name, beat in heartbeats.items() if is_changing(beat)),
            *outdated_workers,
            *(part.name for part in observed.parts if part.updating),
        ],
        problems=problems,
        causes=overload,
        warnings=warnings,
        incident=incident.find([*problems, *warnings], machines),
    )


def workers_without_nodes(observed: Observations) -> list[Instance]:
    """Return the workers that have not joined the cluster, as far as the API shows."""
    known = {identity for node in observed.nodes for identity in (nodes.name(node), nodes.instance(node))} - {""}
    return [
        instance
        for instance in (() if observed.api_error else observed.instances or ())
        if instance.role == WORKER and not {instance.id, instance.machine} & known
    ]


def is_changing(beat: Heartbeat) -> bool:
    return codes.RECONFIGURING in beat.codes or codes.CHECKS_PENDING in beat.codes


def declared_machines(declaration: Declaration) -> dict[str, tuple[str, str]]:
    """Return a map from machine name to (role, zone) for all control plane nodes and etcd members."""
    machines = {entry["name"]: (str(Role.MASTER), entry["zone"]) for entry in declaration["masters"]}
    for entry in declaration["members"]:
        machines.setdefault(entry["name"], (str(Role.MEMBER), entry["zone"]))
    return machines


def find_instance(observed: Observations, machine: str) -> Instance | None:
    """Return the cloud instance that runs the named machine, or None.

    During a replacement, the cloud may list both the old and the new instance. The healthy instance is then preferred.
    """
    reported = observed.heartbeats[machine].instance if machine in observed.heartbeats else None
    matches = [
        instance for instance in observed.instances or () if machine == instance.machine or reported == instance.id
    ]
    return min(matches, key=lambda instance: bool(instance.problem), default=None)


def current_heartbeat(observed: Observations, machine: str) -> Heartbeat | None:
    """Return the last status report (heartbeat) of a machine's agent.

    Return None if there is none, if it is too old, or if it comes from an instance that has since been replaced.
    """
    beat, instance = observed.heartbeats.get(machine), find_instance(observed, machine)
    if beat is None or observed.time - beat.time > STALE_SECONDS:
        return None
    return beat if observed.instances is None or (instance and instance.id == beat.instance) else None


def machine_statuses(observed: Observations) -> Iterator[MachineStatus]:
    machines = declared_machines(observed.declaration)
    matched = {find_instance(observed, name) for name in machines}
    # Load balancers are not declared by name, and a cloud may not know the name of an instance that is starting.
    for extra in observed.instances or ():
        if extra not in matched and extra.role != WORKER:
            machines.setdefault(extra.machine or extra.id, (extra.role, extra.zone))
    by_name = {nodes.name(node): node for node in observed.nodes}
    by_id = {instance.id: instance for instance in observed.instances or ()}
    for name, (role, zone) in machines.items():
        instance = find_instance(observed, name) or by_id.get(name)
        beat, node = current_heartbeat(observed, name), by_name.get(name)
        problem = machine_problem(instance, beat, node, cloud_known=observed.instances is not None)
        member = beat.etcd if beat and not (instance and instance.is_lost) else None
        yield MachineStatus(
            name=name,
            role=role,
            zone=instance.zone if instance else zone,
            healthy=not problem,
            state=problem or "ready",
            kubernetes_version=beat.kubernetes_version if beat else nodes.version(node)[1:] if node else "",
            etcd_version=member.version if member else "",
            etcd_role="" if not member else "leader" if member.leader else "learner" if member.learner else "follower",
            outdated=bool(instance and instance.outdated),
        )


def machine_problem(
    instance: Instance | None, beat: Heartbeat | None, node: nodes.Node | None, *, cloud_known: bool
) -> str:
    """Return why a machine is unhealthy, or "" if it is healthy.

    The cloud's view of the instance is the most up-to-date source. The agent's last status report (heartbeat) comes
    before the Node object, because the agent names the cause.
    """
    if instance is None and cloud_known:
        return "has no instance"
    if instance and (instance.problem or instance.ready):
        return without_warnings(instance.problem, beat)
    if beat and not beat.ready:
        return describe_phase(beat.phase, without_warnings(beat.message, beat))
    if node and not nodes.ready(node) and not nodes.lacks_network(node):
        return f"Node is not Ready: {nodes.why_not_ready(node)}"
    # Agents of releases before 0.3.0 write no heartbeat.
    return "" if beat or node else SILENT


def without_warnings(message: str, beat: Heartbeat | None) -> str:
    """Drop the warnings that an overloaded machine's agent appends, because the report lists them first."""
    return message.partition("; ")[0] if beat and beat.warnings.keys() & CAUSES else message


def cluster_problems(observed: Observations, machines: Sequence[MachineStatus]) -> Iterator[Issue]:
    stack = observed.stack
    if observed.api_error:
        yield Issue(
            f"the API is unreachable from this workstation: {observed.api_error}",
            "If this is the only problem, check your network connection to the API server and your credentials",
            subjects.API,
        )
    members = {entry["name"] for entry in observed.declaration.get("members", ())}
    running = [machine for machine in machines if machine.name in members and (machine.healthy or machine.etcd_role)]
    if machines and observed.api_error and not observed.errors and len(running) <= len(members) // 2:
        yield Issue(
            f"etcd has no quorum: {len(running)} of {len(members)} members are running",
            "Wait for the machines to restart or be replaced. They keep their disks. If most etcd members"
            f" have lost their disks, preview a restore with `kube-ha restore --stack {stack} --dry-run`",
            subjects.QUORUM,
        )
    for machine in machines:
        if not machine.healthy:
            yield machine_issue(observed, machine, is_member=machine.name in members)
    for part in observed.parts:
        if part.problem:
            yield Issue(
                f"{part.name}: {part.problem}", "See the cluster's page in the cloud's console", subjects.MANAGED_PART
            )


def machine_issue(observed: Observations, machine: MachineStatus, *, is_member: bool) -> Issue:
    instance, beat = find_instance(observed, machine.name), observed.heartbeats.get(machine.name)
    has_no_instance = instance is None and observed.instances is not None
    if has_no_instance or (instance and instance.is_lost):
        subject = subjects.LOST_MACHINE
    elif beat is None and machine.state == SILENT:
        subject = subjects.SILENT_MACHINE
    else:
        subject = subjects.STOPPED_MEMBER if is_member and beat and not beat.etcd else subjects.UNHEALTHY_MACHINE
    if has_no_instance:
        advice = FIX_LAUNCH if observed.launch_failures else AWAIT_INSTANCE
    elif beat and IS_FULL in beat.warnings.get("disk", ""):
        advice = NEXT_STEPS["disk"]
    else:
        advice = causes.AFTER_CAUSE if is_overloaded(observed.heartbeats) else READ_LOG
    next_step = (instance and instance.next_step) or advice.format(machine=machine.name, stack=observed.stack)
    return Issue(f"{machine.name}: {machine.state}", next_step, subject, (machine.name,))


def agent_issues(stack: str, heartbeats: Mapping[str, Heartbeat], *, outages: bool) -> Iterator[Issue]:
    """Yield an issue for each distinct warning in the node agents' heartbeats.

    With `outages=True`, yield only the warnings about an outage or failing machines. Otherwise yield all the others.
    """
    reporters: dict[tuple[str, str], list[str]] = {}
    for machine, beat in heartbeats.items():
        for subject, message in beat.warnings.items():
            if subject not in CAUSES and (subject in OUTAGES or subject == FAILING) is outages:
                reporters.setdefault((subject, message), []).append(machine)
    for (subject, message), machines in reporters.items():
        next_step = NEXT_STEPS.get(subject, READ_LOG).format(machine=machines[0], stack=stack)
        lacks_memory = subject == "dns-memory" and any(OTHER_MEMORY in beat.warnings for beat in heartbeats.values())
        if lacks_memory or (subject in VICTIMS and is_overloaded(heartbeats)):
            next_step = causes.AFTER_CAUSE
        yield Issue(f"{', '.join(machines)}: {message}", next_step, subject, tuple(machines))


def is_overloaded(heartbeats: Mapping[str, Heartbeat]) -> bool:
    return any(STRAINED.intersection(beat.warnings) for beat in heartbeats.values())


def other_warnings(observed: Observations, heartbeats: Mapping[str, Heartbeat]) -> Iterator[Issue]:
    stack = observed.stack
    for source, error in observed.errors.items():
        yield Issue(
            f"cannot read the {source}: {error}",
            "This report is incomplete. Fix the error, then run `kube-ha status` again",
            subjects.UNREAD_SOURCE,
        )
    yield from (Issue(message, FIX_LAUNCH, subjects.FAILED_LAUNCH) for message in observed.launch_failures)
    yield from (Issue(message, held_drains.NEXT_STEP) for message in observed.held_drains)
    if observed.has_exposed_keys:
        yield Issue(exposed_keys.WARNING, exposed_keys.ADVICE.format(stack=stack))
    for image in observed.images:
        age = image.age_days(observed.time)
        if age is None or age >= OLD_IMAGE_DAYS:
            yield Issue(
                f"the machines' image is outdated: {image.describe(observed.time)}",
                f"Run `kube-ha patch --stack {stack}`",
            )
    for reason in dict.fromkeys(filter(None, (instance.reboot_reason for instance in observed.instances or ()))):
        names = [instance.machine for instance in observed.instances or () if instance.reboot_reason == reason]
        yield Issue(f"{shorten(names)}: a reboot is needed, because {reason}", f"Run `kube-ha patch --stack {stack}`")
    if fixes := [f"{entry.name} {entry.fix}" for entry in observed.missing_fixes if entry.is_installable]:
        yield Issue(f"newer patches are published: {shorten(fixes)}", f"Run `kube-ha outdated --stack {stack}`")
    managed = is_managed(observed.declaration)
    yield from node_warnings(observed)
    if managed or "bucket" in observed.errors:
        return
    if silent := [name for name in declared_machines(observed.declaration) if name not in observed.heartbeats]:
        yield Issue(
            f"the kube-ha agent has never reported its status from {shorten(silent)}",
            "If the machines have just started, wait a minute. If they run a kube-ha version older than"
            f" 0.3.0, update them with `kube-ha up --stack {stack}`",
        )
    if observed.snapshot is None:
        yield Issue("there is no snapshot yet", f"Run `kube-ha snapshot --stack {stack}`")
    if observed.proof and not observed.proof.proven and not any("proof" in b.warnings for b in heartbeats.values()):
        yield Issue(f"the newest restore test failed: {observed.proof.message}", RETEST.format(stack=stack))


def node_warnings(observed: Observations) -> Iterator[Issue]:
    stack, managed = observed.stack, is_managed(observed.declaration)
    unready = [
        nodes.name(node)
        for node in observed.nodes
        if not nodes.ready(node) and (managed or not nodes.has_agent(node) or nodes.lacks_network(node))
    ]
    if unready:
        yield Issue(
            f"Nodes are not Ready: {shorten(unready)}",
            f"Run `kubectl describe node {unready[0]}`",
            subjects.UNREADY_NODES,
        )
    for condition, resource in nodes.PRESSURES.items():
        if names := [nodes.name(node) for node in observed.nodes if nodes.condition_status(node, condition) == "True"]:
            yield Issue(
                f"Nodes are short of {resource} ({condition}), so they evict and refuse pods: {shorten(names)}",
                f"Run `kubectl describe node {names[0]}`, then free {resource} or use larger machines",
            )
    if not_joined := [instance.machine or instance.id for instance in workers_without_nodes(observed)]:
        yield Issue(
            f"workers have no Node: {shorten(not_joined)}",
            f"Joining takes a few minutes. After that, read `kube-ha logs {not_joined[0]} --stack {stack}`",
        )


def shorten(names: Sequence[str]) -> str:
    return ", ".join(names[:MAX_NAMES]) + (f" and {len(names) - MAX_NAMES} more" if len(names) > MAX_NAMES else "")
