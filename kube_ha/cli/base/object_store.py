"""Find a stack's object store in its Pulumi state."""

from typing import Final

from kube_ha.cli.base.engine import Engine, EngineError
from kube_ha.cli.clouds import cloud_commands
from kube_ha.operations.base.object_store import ClusterStorage
from kube_ha.operations.base.stack_state import control_plane_inputs, is_managed
from kube_ha.platforms.registry import Cloud

MANAGED_ALTERNATIVES: Final = {
    Cloud.AWS: ("AWS Backup (aws backup start-restore-job)", "the audit log in CloudWatch Logs"),
    Cloud.AZURE: ("Azure Backup (az dataprotection backup-instance restore)", "the audit log in Log Analytics"),
    Cloud.GCP: ("Backup for GKE (gcloud beta container backup-restore restores create)", "Cloud Audit Logs"),
}
"""Maps each cloud to its backup service and its audit log service.

kube-ha cannot access the etcd of a managed cluster, so its error message refers the user to these services.
"""


def open_storage(engine: Engine) -> ClusterStorage:
    """Return the storage of a deployed, self-managed stack.

    Raises:
        EngineError: The stack is not deployed, is managed, or uses an unsupported object store.
    """
    resources = engine.resources()
    uids = [resource["outputs"]["uid"] for resource in resources if resource["type"] == "kube-ha:index:Pki"]
    if (declaration := control_plane_inputs(resources)) and is_managed(declaration):
        backups, log = MANAGED_ALTERNATIVES[Cloud(declaration["cloud"])]
        raise EngineError(
            f"stack {engine.stack} has a managed control plane, so kube-ha cannot access its etcd. To check"
            f" whether the stack has backups, run `pulumi stack output backups --stack {engine.stack}`. If it"
            f" does, restore objects and volumes with {backups}. For the history of changes, see {log}"
        )
    if not uids:
        raise EngineError(f"stack {engine.stack} is not deployed. Run `kube-ha up --stack {engine.stack}` first")
    if declaration and (store := cloud_commands.for_cloud(declaration["cloud"]).store(engine)):
        return ClusterStorage(uids[0], store)
    raise EngineError(
        f"cannot access the snapshots of stack {engine.stack}, because its Pulumi state has no bucket that"
        " kube-ha supports"
    )
