"""Restart one part of this machine with the current configuration, and check that it works."""

import time
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import Final

from kube_ha.node.base.files import write
from kube_ha.node.base.step import Context
from kube_ha.node.base.timeouts import LOAD_BALANCER, grace_period_seconds
from kube_ha.node.base.waiting import attempts, wait_until
from kube_ha.node.configuration import Part, leadership
from kube_ha.node.etcd import health
from kube_ha.node.etcd.defragmentation import database_size
from kube_ha.node.etcd.etcd import UNIT
from kube_ha.node.etcd.health import Level
from kube_ha.node.etcd.member import cluster
from kube_ha.node.healing.component_checks import check_controller
from kube_ha.node.kubernetes import elections, host_configuration, node_lease, phases, stray_manifests
from kube_ha.node.kubernetes.api.kubectl import ReadError, local_kubectl
from kube_ha.node.kubernetes.api_server import not_ready
from kube_ha.node.kubernetes.host_configuration import STABLE_SECONDS, START_SECONDS, error_line
from kube_ha.node.kubernetes.leaders import lease_write_error
from kube_ha.node.kubernetes.leases import UNRELEASED_LEASES, release_lease
from kube_ha.node.kubernetes.static_pods import ELECTED, processes, without_prefixes

POLL_SECONDS: Final = 0.25
STANDBY_SECONDS: Final = 2.0
RETURN_SECONDS: Final = 1.0
"""Time for which containerd or the kubelet must stay healthy with the configuration that has worked before."""
HAND_OVER_SECONDS: Final = 5.0
"""Time for other nodes to take this node's Leases. They try every 4.4 s or sooner. The API server serves for 7 s."""
CLEANUP_SECONDS: Final = 8.0
"""Longest wait for the kubelet to delete a stopped pod, which it does every 2 s."""
RELEASE_SECONDS: Final = 0.75
"""Time for which the kubelet may still reserve a pod's name after it has deleted the pod's directory. The kubelet looks
for the pod's volumes every 0.3 s, and then deletes its cgroup.
"""
LEADING_SECONDS: Final = 15.0
"""Time for which a new controller manager must survive as the leader. It starts its controllers within this time."""
VACANT_SECONDS: Final = 20.0
"""Time within which a working controller manager takes a Lease that has no holder."""
QUOTA_SHARE: Final = 0.9
"""Largest share of a new etcd quota that the database may already use."""
ETCD_START_BYTES_PER_SECOND: Final = 16 * 1024**2
"""Lowest rate at which a starting etcd is expected to read its database. This is an eighth of a gp3 volume's rate."""
ACCESS_REVIEWS: Final = "/apis/authorization.k8s.io/v1/subjectaccessreviews"

Check = Callable[[], str | None]


def apply(context: Context, part: Part, /, *, testing: bool) -> str | None:
    match part:
        case Part.ETCD:
            return (testing and _quota_error(context)) or _restart_etcd(context)
        case Part.CONTAINERD | Part.KUBELET:
            return host_configuration.restart(part, stable=STABLE_SECONDS if testing else RETURN_SECONDS)
        case Part.CERTIFICATE:
            # The API server reloads its certificate.
            phases.reissue_serving_certificate(context)
            return None
        case Part.API_SERVER:
            with node_lease.renewed(context):
                return _replace_static_pod(context, part, testing=testing)
        case _:
            return _replace_static_pod(context, part, testing=testing)


def _quota_error(context: Context) -> str | None:
    """Reject a quota that the database already fills, because one full member makes the whole cluster read-only."""
    size, quota = database_size(context.machine.address), context.machine.etcd.quota_bytes
    if quota < size.quota_bytes and size.file_bytes > QUOTA_SHARE * quota:
        return f"the database already has {size.file_bytes / 1024**3:.1f} GiB. Set a larger `etcd.quotaGb`"
    return None


def _restart_etcd(context: Context) -> str | None:
    address = context.machine.address
    if not cluster(context).reconfigure():
        return None
    # etcd reads its whole database before it serves.
    seconds = START_SECONDS + database_size(address).file_bytes / ETCD_START_BYTES_PER_SECOND
    return host_configuration.restart_unit(UNIT, lambda: health.reaches(address, Level.INTACT, 1.5), seconds=seconds)


def _replace_static_pod(context: Context, part: Part, *, testing: bool) -> str | None:
    is_api_server = part is Part.API_SERVER
    # A check that fails already, for example because of a webhook, says nothing about the new configuration.
    checks = [check for check in _further_checks(context, part) if check() is None] if testing else []
    had_leader = testing and part is Part.CONTROLLER_MANAGER and not leadership.is_vacant(context)
    old_processes, pod = set(processes(part)), _Pod(context, part)
    path, manifest = phases.manifest_path(context, part), phases.render_manifest(context, part)
    if path.is_file() and path.read_bytes() == manifest:
        return None
    # If the kubelet sees the new pod before the old pod is gone, it tries again only every 10 to 15 s.
    path.unlink(missing_ok=True)
    try:
        stray_manifests.set_aside(context, (part,))
        if is_api_server:
            # The controllers use only this API server, and would need half a minute to catch up after its restart.
            leadership.hand_back(context, ELECTED, HAND_OVER_SECONDS)
        stopped = pod.wait(
            lambda: "the old process is still running" if old_processes.intersection(processes(part)) else None,
            grace_period_seconds(context.machine.cloud) + 30,
        )
        if stopped is None and part in UNRELEASED_LEASES:
            release_lease(UNRELEASED_LEASES[part])
        wait_until(pod.is_old_pod_gone, CLEANUP_SECONDS, POLL_SECONDS)
        time.sleep(RELEASE_SECONDS)
    finally:
        write(path, manifest)
    pod.fails_on_exit = testing

    def problem() -> str | None:
        return not_ready(context.machine.address, context.paths.authority) if is_api_server else check_controller(part)

    if (error := stopped or pod.wait(problem, START_SECONDS, quote_log=True)) is not None:
        return error
    for check in checks:
        if (error := pod.wait(check, 5 if is_api_server else START_SECONDS, quote_log=not is_api_server)) is not None:
            return error
    if is_api_server and context.machine.kubernetes.masters > 1:
        # The load balancer must use this node again before the next node stops.
        return pod.stay(LOAD_BALANCER[context.machine.cloud].detection_seconds)
    if testing and part is Part.CONTROLLER_MANAGER and leadership.is_first_node(context):
        election = elections.of_component(part, context.configuration.component(part))
        error = _take_lead(context, pod, election) if election else None
        return error if error and had_leader else pod.stay(LEADING_SECONDS)
    return pod.stay(0 if is_api_server else STANDBY_SECONDS)


def _take_lead(context: Context, pod: "_Pod", election: elections.Election) -> str | None:
    """Make the new controller manager the leader. Return an error if it exits, or leaves its Lease vacant.

    A controller manager that cannot reach the API passes its health check. Another node may keep the Lease, so only a
    vacant Lease shows a fault.
    """
    # A standby tries to take the Lease at most 2.2 renewal intervals apart.
    limit, held_at = max(VACANT_SECONDS, 5 * election.renewal_seconds), time.monotonic()
    with leadership.requested(context):
        for _ in attempts(leadership.REQUEST_SECONDS, POLL_SECONDS):
            if (error := pod.exit_error()) is not None or leadership.is_leader(context):
                return error
            if not leadership.is_vacant(context):
                held_at = time.monotonic()
            elif time.monotonic() - held_at > limit:
                return pod.with_last_error(f"it did not become the leader, although none existed for {limit:.0f} s")
    return None


def _further_checks(context: Context, part: Part) -> list[Check]:
    if part is Part.API_SERVER:
        return _api_requests(context)
    if part is Part.SCHEDULER and not elections.is_ready_only_as_leader(context.configuration.component(part)):
        # A scheduler that cannot reach the API is healthy, but not ready.
        return [lambda: check_controller(part, "/readyz")]
    return []


def _api_requests(context: Context) -> list[Check]:
    """Return checks of what a ready API server can still refuse: writes, and the access of nodes and controllers."""

    def access(user: str, groups: list[str], **request: str) -> Check:
        spec = {"user": user, "groups": [*groups, "system:authenticated"], "resourceAttributes": request}

        def check() -> str | None:
            with suppress(ReadError):
                review = local_kubectl(context, 5).write("POST", ACCESS_REVIEWS, {"spec": spec})
                if review and review["status"].get("allowed"):
                    return None
            return f"{user} would lose its access to the API. Keep the Node and RBAC authorizers in force"

        return check

    name = context.machine.name
    return [
        lambda: lease_write_error(context),
        access(f"system:node:{name}", ["system:nodes"], verb="get", resource="nodes", name=name),
        access("system:kube-scheduler", [], verb="list", resource="nodes"),
    ]


class _Pod:
    """Watches a static pod from the moment at which its manifest changed. The kubelet writes one log for each start."""

    def __init__(self, context: Context, part: Part) -> None:
        self._pattern = context.paths.root / "var/log/pods", f"kube-system_{part}-*/{part}/*.log"
        self._old_logs = self._logs()
        self._new_logs: list[Path] = []
        self._kubelet_folder = context.paths.root / "var/lib/kubelet/pods"
        self.fails_on_exit = False

    def is_old_pod_gone(self) -> bool:
        # The name of a pod's log directory ends with the pod's UID.
        uids = {log.parents[1].name.rpartition("_")[2] for log in self._old_logs}
        return not any((self._kubelet_folder / uid).exists() for uid in uids)

    def wait(self, check: Check, seconds: float, *, quote_log: bool = False) -> str | None:
        """Wait until `check` passes. Return an error if the time runs out or the new container exits."""
        for _ in attempts(seconds, POLL_SECONDS):
            if (problem := check()) is None:
                return None
            if (error := self.exit_error()) is not None:
                return error
        return self.with_last_error(problem) if problem and quote_log else problem

    def with_last_error(self, problem: str) -> str:
        line = self._error_line(-1)
        return f"{problem}. Last error in its log: {line}" if line else problem

    def stay(self, seconds: float) -> str | None:
        """Wait for `seconds`. Return an error if the new container exits meanwhile."""
        errors = (self.exit_error() for _ in attempts(seconds, POLL_SECONDS))
        return next((error for error in errors if error is not None), None)

    def exit_error(self) -> str | None:
        self._new_logs += sorted(self._logs() - self._old_logs - set(self._new_logs))
        # Each pod has its own directory. The old pod may also restart before the kubelet notices the new manifest.
        starts = [log for log in self._new_logs if log.parent == self._new_logs[-1].parent]
        if self.fails_on_exit and len(starts) > 1:
            return self._error_line(-2) or "it exited without an error message"
        return None

    def _logs(self) -> set[Path]:
        return set(self._pattern[0].glob(self._pattern[1]))

    def _error_line(self, index: int) -> str:
        try:
            text = self._new_logs[index].read_text(errors="replace")
        except (OSError, IndexError):
            return ""
        return error_line(without_prefixes(text))
