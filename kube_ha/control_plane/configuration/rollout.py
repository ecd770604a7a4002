"""Number the revisions of the cluster configuration, and judge the progress of a rollout."""

import hashlib
import hmac
import json
from dataclasses import dataclass

from kube_ha.control_plane.configuration.build import UserConfiguration
from kube_ha.control_plane.published_programs import Programs
from kube_ha.node.base import codes
from kube_ha.node.base.machine import Role
from kube_ha.node.configuration import Failure, Progress
from kube_ha.node.kubernetes.host_configuration import DEFAULT
from kube_ha.settings.plans.topology import Topology


@dataclass(frozen=True)
class Revision:
    name: str
    control_plane: str
    """Content of the bucket object for the machines that run an agent."""
    workers: str
    program: str = ""
    """Content of the bucket object that names the agent's program."""


def revision(
    configuration: UserConfiguration,
    secret: str,
    *,
    attempted: str,
    applied: str,
    programs: Programs | None = None,
    has_first_worker_program: bool = False,
) -> Revision:
    """Return the revision to deploy. Its name is new unless the same content was applied completely.

    Agents try each revision only once, so another `pulumi up` after a failure must get a new name.

    Args:
        secret: Key for the digests. They are not secret, and a plain hash would let anyone test guesses of a password.
        attempted: Name of the revision that the last update started to apply.
        applied: Name of the revision of the last successful update.
        programs: The programs that machines must run. Default: machines keep their programs.
        has_first_worker_program: Whether the workers' program has never changed.
    """

    def digest(content: str) -> str:
        return hmac.new(secret.encode(), content.encode(), hashlib.sha256).hexdigest()[:12]

    workers: dict[str, object] = {"files": configuration.worker_files, "groups": configuration.group_files}
    keeps_defaults = has_first_worker_program and not any(workers.values())
    agent = programs.agent.sha256 if programs else ""
    if programs:
        workers["program"] = programs.worker.sha256
    workers_digest = digest(json.dumps(workers, sort_keys=True)) if any(workers.values()) else DEFAULT
    control_plane = configuration.control_plane.model_copy(
        update={"workers": workers_digest, "program": agent, "keeps_worker_defaults": keeps_defaults}
    )
    # Without the newer fields that have their defaults, the revisions of earlier releases keep their names.
    newer = {"program", "keeps_worker_defaults", "skipped_checks", "overload", "cluster_dns"}
    unused = newer - control_plane.model_dump(exclude_defaults=True).keys()
    fields = control_plane.model_dump(mode="json", exclude=unused)
    content = digest(json.dumps(fields, sort_keys=True))
    number, _, attempted_content = (attempted or applied or "0").partition("-")
    is_applied = attempted_content == content and attempted in ("", applied)
    name = f"{int(number) + (not is_applied)}-{content}"
    return Revision(
        name=name,
        control_plane=json.dumps({**fields, "revision": name}, sort_keys=True),
        workers=json.dumps({**workers, "digest": workers_digest}, sort_keys=True),
        program=json.dumps({"revision": name, "program": agent, "skipped_checks": control_plane.skipped_checks}),
    )


def is_done(progress: Progress, topology: Topology, balancers: int = 0) -> bool:
    members = len(topology.members) if topology.external_etcd else 0
    has_all = progress.control_plane_done(len(topology.masters), members) and progress.count(Role.BALANCER) >= balancers
    return progress.workers_done and has_all


def describe(progress: Progress, topology: Topology, balancers: int = 0) -> str:
    total = len(topology.masters) + (len(topology.members) if topology.external_etcd else 0) + balancers
    shown = progress.notes.keys() - progress.in_stage(codes.WAITING) or progress.notes.keys()
    notes = [f"{machine}: {progress.notes[machine]}" for machine in sorted(shown)]
    return "; ".join([f"{min(len(progress.applied), total)} of {total} machines have the new settings", *notes])


def describe_failure(failure: Failure) -> str:
    return (
        f"{failure.machine} rejected the new settings and returned to its last working configuration.\n"
        f"{failure.message}\n"
        "No further machine will try these settings. Correct or revert them, and run `pulumi up` again."
    )
