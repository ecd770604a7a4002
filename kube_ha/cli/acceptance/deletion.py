"""Delete a test stack completely, including the backups and keys that `kube-ha down` keeps."""

import json
import time
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

from kube_ha.cli.acceptance import stack_copy
from kube_ha.cli.acceptance.engine import RecordingEngine
from kube_ha.cli.acceptance.lifecycle import OUTPUT_CHARACTERS, SKIP_PREVIEW
from kube_ha.cli.acceptance.steps import Step, check_step
from kube_ha.cli.access.kubeconfig import write_private
from kube_ha.cli.base.engine import EngineError
from kube_ha.cli.clouds import cloud_commands
from kube_ha.cli.stack import down
from kube_ha.operations.base.refused import RefusedError
from kube_ha.operations.base.stack_state import LOCAL_PACKAGES, Resource, resource_name

BUCKET: Final = "aws:s3/bucket:Bucket"
FORCE_DESTROY: Final = (BUCKET, "aws:backup/vault:Vault")
"""Types that the provider empties before it deletes them, if `forceDestroy` is set."""

DELETED_WITH_PARENT: Final = ("aws:s3/", "aws:autoscaling/lifecycleHook:")
"""Prefixes of the types that disappear with their bucket or group. A bucket that cannot be deleted stays private."""

DELAYED: Final = {
    "aws:kms/key:Key": "AWS deletes the key after its waiting period, and does not bill it meanwhile",
    "azure-native:keyvault:Vault": "Azure purges the deleted vault after its retention period",
    "gcp:kms/cryptoKey:CryptoKey": "Google destroys the key's versions after their waiting period",
    "gcp:kms/keyRing:KeyRing": "Google never deletes a key ring. It costs nothing",
}
"""Resource types that no user can delete at once."""


@dataclass(frozen=True)
class Leftovers:
    delayed: Sequence[str] = ()
    """Resources that need no further action."""
    locked: Sequence[str] = ()
    """Backups that the cloud locks against deletion, and the resources that must be deleted after them."""
    unexpected: Sequence[str] = ()

    def groups(self) -> list[tuple[str, Sequence[str]]]:
        """Return each group that is not empty, with its label."""
        labelled = (("unexpected", self.unexpected), ("locked", self.locked), ("no action needed", self.delayed))
        return [(label, lines) for label, lines in labelled if lines]


class Deletion:
    """The deletion of one test stack. After a failure, a new `Deletion` resumes it."""

    def __init__(self, engine: RecordingEngine) -> None:
        self.engine, self.settings = engine, engine.settings
        self.cloud = cloud_commands.for_cloud(self.settings.cloud)
        self.folder = stack_copy.folder(engine.stack, engine.repository)
        self.leftovers = Leftovers(unexpected=[f"stack {engine.stack}, whose deletion did not finish"])

    def steps(self) -> Iterator[Step]:
        # `kube-ha down` drops the resources that it keeps from the state, so save the state first.
        saved, is_down = self.folder / "state.json", self.folder / "down"
        if not saved.exists():
            write_private(saved, self.export())
        state = json.loads(saved.read_text())
        deployment = state["deployment"]
        created = deployment.get("resources") or []
        if not is_down.exists():
            started = time.monotonic()
            try:
                down.down(self.engine, confirmed_name=self.engine.stack)
            except EngineError, RefusedError:
                entries = [*self.engine.resources(), *filter(is_kept, created)]
                self.leftovers = Leftovers(
                    unexpected=sorted({describe(entry) for entry in entries if is_in_cloud(entry)})
                )
                raise
            kept = {**deployment, "resources": only_kept(created), "pending_operations": []}
            self.engine.read(
                "stack", "import", "--stack", self.engine.stack, typed=json.dumps({**state, "deployment": kept})
            )
            is_down.touch()
            yield check_step("destroy", started, f"{len(created)} resources deleted or kept", "kube-ha down")
        started = time.monotonic()
        # The disks of pods come first, because they are encrypted with a key that is deleted next.
        self.cloud.delete_workload_data(self.engine)
        self.cloud.unlock(self.engine, to_delete(self.engine.resources()))
        outcome = self.engine.operate("destroy", *SKIP_PREVIEW, "--continue-on-error")
        refused = to_delete(self.engine.resources())
        remaining = [describe(resource) for resource in refused]
        found = self.cloud.find_leftovers(self.engine, created)
        if not outcome.ok:
            remaining.append(outcome.output[-OUTPUT_CHARACTERS:])
        is_locked = self.settings.topology.snapshots.locked
        pending = [operation["resource"] for operation in deployment.get("pending_operations") or ()]
        self.leftovers = Leftovers(
            delayed=[f"{describe(entry)}: {DELAYED[entry['type']]}" for entry in created if entry["type"] in DELAYED],
            locked=remaining if is_locked else (),
            unexpected=[
                *(() if is_locked else remaining),
                *(f"{describe(entry)} may exist, because its creation was interrupted" for entry in pending),
                *(line for line in found if line not in {resource.get("id") for resource in refused}),
            ],
        )
        if outcome.ok:
            stack_copy.remove(self.engine)
        summary = "backups and keys deleted" if outcome.ok else "the cloud refused to delete some backups or keys"
        yield check_step("delete kept", started, summary, outcome.command)

    def export(self) -> str:
        return self.engine.read("stack", "export", "--stack", self.engine.stack)


def only_kept(resources: Sequence[Resource]) -> list[Resource]:
    """Return a state in which `pulumi destroy` deletes exactly the resources that an earlier destroy kept.

    The other resources stay in the state, because they hold the order of deletion. They are marked as retained, so
    Pulumi only forgets them.
    """
    return [
        {**with_force_destroy(resource), "protect": False, "retainOnDelete": not is_kept(resource)}
        for resource in resources
    ]


def is_in_cloud(resource: Resource) -> bool:
    return bool(resource.get("custom")) and resource["type"].partition(":")[0] not in LOCAL_PACKAGES


def is_kept(resource: Resource) -> bool:
    goes_with_parent = resource["type"] != BUCKET and resource["type"].startswith(DELETED_WITH_PARENT)
    return bool(resource.get("retainOnDelete") and resource.get("custom")) and not goes_with_parent


def with_force_destroy(resource: Resource) -> Mapping[str, Any]:
    if resource["type"] not in FORCE_DESTROY:
        return resource
    return {**resource, **{side: {**resource[side], "forceDestroy": True} for side in ("inputs", "outputs")}}


def to_delete(resources: Sequence[Resource]) -> list[Resource]:
    return [resource for resource in resources if not resource.get("retainOnDelete")]


def describe(resource: Resource) -> str:
    return f"{resource['type'].rpartition(':')[2]} {resource.get('id') or resource_name(resource)}"
