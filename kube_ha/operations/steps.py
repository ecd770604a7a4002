"""Steps that finish an update after its resources exist, and the record of which steps are still open."""

import os
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from enum import StrEnum
from typing import TYPE_CHECKING, Final

from kube_ha.node.base.cloud import CloudError
from kube_ha.operations.base.refused import PostponedError, RefusedError
from kube_ha.operations.base.stack_state import Resource
from kube_ha.settings.state.records import Declaration
from kube_ha.settings.versions import program_versions
from kube_ha.settings.versions.kubernetes_version import VERSION
from kube_ha.toolchain.progress import print_info, warn

if TYPE_CHECKING:
    from kube_ha.operations.cluster import Cluster

TYPE: Final = "kube-ha:index:Steps"
"""Type of the component whose output `steps` maps the name of each step to its status."""
SKIP_VARIABLE: Final = "KUBE_HA_SKIP_STEPS"


class Status(StrEnum):
    OPEN = "open"
    DONE = "done"
    SKIPPED = "skipped"


@dataclass(frozen=True)
class Step:
    """A step runs until it has succeeded once, so it does not undo a user's later change. It must be idempotent."""

    name: str
    """Key in the record. A step that must run again for a new version has that version in its name."""
    action: str
    """Description in the imperative, such as "create the default StorageClass"."""
    run: Callable[[Cluster], object]
    """Function that raises `PostponedError` to leave the step open, and `RefusedError` to fail the update.

    It may return a line for the user.
    """
    repeats: bool = False
    """Whether every update runs the step. Such a step is not recorded."""
    before_workloads: bool = False
    """Whether a component's kubeconfig waits for the step."""
    is_wanted: bool = True


def versions_of(declaration: Declaration) -> dict[str, str]:
    """Return the declared versions. The record holds those of the last update that succeeded."""
    return {"kubernetes": declaration[VERSION], **declaration.get(program_versions.SAVED, {})}


def are_finished(resources: Iterable[Resource]) -> bool:
    """Return whether a Pulumi state has no open step."""
    records = ((resource.get("outputs") or {}).get("steps") for resource in resources if resource["type"] == TYPE)
    return all(record is not None and Status.OPEN not in record.values() for record in records)


def plan(steps: Iterable[Step], record: Mapping[str, str]) -> dict[str, str]:
    """Return the status of each step at the start of an update. A step that the record lacks is open."""
    skipped = os.environ.get(SKIP_VARIABLE, "").replace(",", " ").split()

    def status(step: Step) -> str:
        recorded = record.get(step.name, Status.OPEN)
        is_declined = step.name in skipped or not step.is_wanted
        return str(Status.SKIPPED if is_declined and recorded == Status.OPEN else recorded)

    return {step.name: status(step) for step in steps}


def attempt(step: Step, cluster: Cluster, report: Callable[[str], object] = print_info) -> Status:
    """Run a step, and warn if it stays open. Raise `RefusedError` if it fails."""
    skip = f"To omit the step, run {'each' if step.repeats else 'one'} update with {SKIP_VARIABLE}={step.name}"
    print_info(f"{cluster.name}: {step.action} …")
    try:
        if isinstance(outcome := step.run(cluster), str):
            report(outcome)
    except (PostponedError, ModuleNotFoundError) as error:
        warn(f"{cluster.name}: still open: {step.action}: {error}\nEvery update tries again. {skip}")
        return Status.OPEN
    except (RefusedError, CloudError) as error:
        raise RefusedError(f"failed to {step.action}: {error}\nThe next update tries again. {skip}") from None
    return Status.DONE
