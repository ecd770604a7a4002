"""The preflight checks and the snapshot that `kube-ha upgrade` and a plain `pulumi up` share."""

import json
from collections.abc import Collection, Sequence

from kube_ha.node.backup.snapshot_store import SnapshotStore
from kube_ha.node.backup.snapshots import RequestKind
from kube_ha.operations.backup.requests import request_and_wait
from kube_ha.operations.base.finding import Finding, Kind
from kube_ha.operations.base.kubectl import Kubectl
from kube_ha.operations.base.object_store import ClusterStorage
from kube_ha.operations.base.refused import RefusedError
from kube_ha.operations.upgrades import upgrade_checks
from kube_ha.operations.upgrades.upgrade_state import NodeVersions
from kube_ha.settings.stack import NAMESPACE
from kube_ha.settings.state.records import Declaration
from kube_ha.settings.versions.kubernetes_version import SKIP_CHECKS_HINT, VERSION, minor, version_change_error
from kube_ha.toolchain.progress import print_info


class UpgradeBlockedError(RefusedError):
    """The preflight checks found a problem that blocks the upgrade."""


def check_self_managed(
    kubectl: Kubectl, declaration: Declaration, actual: NodeVersions, target: str, absent: Collection[str]
) -> list[Finding]:
    """Run the checks that need the API of a self-managed cluster."""
    servers, drains = len(actual.control_plane), bool(actual.grouped)
    return [
        *upgrade_checks.check_agents(kubectl, actual.control_plane, len(declaration["masters"])),
        *upgrade_checks.check_ungrouped_workers(actual.ungrouped, target),
        *upgrade_checks.check_cluster(kubectl, target, servers, drains=drains, absent=absent),
    ]


def minor_version(kubectl: Kubectl) -> str:
    """Return the API server's minor version, such as 1.36."""
    major, number = minor(json.loads(kubectl.run("get", "--raw=/version"))["gitVersion"].removeprefix("v"))
    return f"{major}.{number}"


def check_managed(kubectl: Kubectl, current: str, target: str, label: str) -> list[Finding]:
    """Run the checks of a managed cluster. `label` names the setting or option that asked for `target`."""
    if reason := version_change_error(target, {VERSION: current}, managed=True):
        raise UpgradeBlockedError(f"{label}: got {reason}")
    return list(upgrade_checks.check_cluster(kubectl, target, 1, drains=True))


def describe(stack: str, findings: Sequence[Finding], target: str) -> str:
    if not findings:
        return f"stack {stack}: all checks for Kubernetes {target} passed"
    return "\n  ".join([f"stack {stack}:", *map(str, findings)])


def require_no_problem(stack: str, findings: Sequence[Finding], current: str, target: str) -> None:
    if any(finding.kind is Kind.PROBLEM for finding in findings):
        raise UpgradeBlockedError(
            f"stack {stack} was not changed and still runs {current}. Fix the problems above. To"
            f" upgrade without the checks and the snapshot, set {NAMESPACE}:{VERSION} to {target} and"
            f" {SKIP_CHECKS_HINT}"
        )


def take_verified_snapshot(storage: ClusterStorage) -> str:
    """Take a snapshot and test its restore. Return a line that names the snapshot."""
    print_info("requesting a snapshot …")
    name = str(request_and_wait(storage, RequestKind.SNAPSHOT).snapshot)
    print_info(f"requesting a restore test of {name} …")
    request_and_wait(storage, RequestKind.DRILL, snapshot=name)
    proof = SnapshotStore(storage.store, storage.uid).proof(name)
    if proof is None or not proof.proven:
        raise RefusedError(
            f"the upgrade was not started, because snapshot {name} failed its restore test"
            f" ({proof.message if proof else 'no result was recorded'}). See docs/snapshots.md"
        )
    return f"{name}: restore test passed in {proof.seconds:.0f} s: {proof.message}"
