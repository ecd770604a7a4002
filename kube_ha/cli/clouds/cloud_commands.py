"""Interface for the cloud-specific parts of the `kube-ha` commands.

Each cloud subclasses `CloudCommands` and registers the subclass in `kube_ha/platforms/`.
"""

import shutil
from collections.abc import Collection, Mapping, Sequence
from contextlib import AbstractContextManager
from typing import TYPE_CHECKING

from kube_ha.operations.base.refused import RefusedError
from kube_ha.platforms.platform_spec import describe_missing_extra
from kube_ha.platforms.registry import CLOUDS, Cloud

if TYPE_CHECKING:
    from kube_ha.cli.base.engine import Engine
    from kube_ha.cli.status.machine_logs import Shell
    from kube_ha.cli.status.model import Instance, ManagedPart
    from kube_ha.cli.upgrades.machine_images import Image
    from kube_ha.operations.access.tunnel import Forwarding
    from kube_ha.operations.base.finding import Finding
    from kube_ha.operations.base.kubectl import Kubectl
    from kube_ha.operations.base.object_store import Store
    from kube_ha.operations.base.stack_state import Resource
    from kube_ha.settings.stack import Settings


class CloudCommands:
    """Base class for the cloud-specific parts of the `kube-ha` commands. A cloud overrides the methods that it
    supports.

    The methods may raise `RefusedError`.
    """

    has_account = True
    """Whether `check_account` applies."""
    has_existing_machines = False
    """Whether the user supplies the machines and their operating system. Updates then change workers in place."""
    rotates_worker_groups = False
    """Whether each step of a CA rotation replaces the workers in groups. Read only for a cloud without a `Cluster`."""

    def check_machines(self, engine: Engine, settings: Settings) -> list[Finding]:
        """Return the problems of machines that the user supplies. The program repeats these checks in each preview."""
        return []

    def check_account(self, stack: str, settings: Settings, provider: Mapping[str, str]) -> list[Finding]:
        """Return the problems that would make an update fail, and the stack's estimated cost."""
        return []

    def store(self, engine: Engine) -> Store | None:
        """Return a client for a self-managed control plane's bucket, or None if the Pulumi state has no bucket."""
        return None

    def open_bucket(self, name: str, provider: Mapping[str, str]) -> tuple[Store, list[str]]:
        """Return a client for a bucket without its stack, and the IDs of the clusters that have data in it."""
        raise RefusedError("kube-ha does not store snapshots in this cloud")

    def bucket_credentials(self, settings: Settings) -> Mapping[str, str]:
        """Return the settings that `open_bucket` needs besides the configuration of the cloud's provider."""
        return {}

    def prepare_restore(self, engine: Engine, *, dry_run: bool, yes: bool) -> bool:
        """Repair the store if it has failed together with etcd. Return False if a dry run cannot read the store."""
        return True

    def kept_buckets(self, resources: Sequence[Resource]) -> list[str]:
        """Return the address, for `--bucket`, of each bucket with snapshots that outlives the stack."""
        return []

    def adopt_volumes(self, engine: Engine, disks: Sequence[str], *, carry_out: bool) -> list[str]:
        """Let the cluster use the disks of restored PersistentVolumes. Return a line for each that needs attention."""
        return []

    def instances(self, engine: Engine) -> list[Instance]:
        """Return the machines of a self-managed cluster, including its workers."""
        raise RefusedError("kube-ha does not support listing machines in this cloud")

    def launch_failures(self, engine: Engine) -> list[str]:
        """Return the cloud's reason for each group of machines that cannot launch an instance."""
        return []

    def absent_workers(self, engine: Engine) -> Collection[str]:
        """Return the names of the dead workers that nothing replaces. Updates continue without them."""
        return ()

    def machine_images(self, engine: Engine) -> list[Image]:
        """Return the cloud images from which the new machines of a self-managed cluster boot."""
        return []

    def newest_image(self, engine: Engine, release: int, architecture: str) -> Image:
        """Return the newest official image of a Debian release."""
        raise RefusedError("kube-ha does not support choosing a machine image in this cloud")

    def patch_managed(self, engine: Engine, *, dry_run: bool) -> None:
        """Give a managed cluster's nodes the newest image."""
        raise RefusedError(
            f"stack {engine.stack} is a managed cluster, whose cloud patches the nodes in the maintenance window. To"
            " change the window, set kube-ha:maintenance (docs/managed.md)"
        )

    def delete_unused_files(self, engine: Engine) -> int:
        """Delete old files that machines no longer download from the bucket, and return their number."""
        return 0

    def console(self, engine: Engine, instance: Instance) -> str:
        """Return the end of a machine's console output."""
        raise RefusedError("kube-ha does not support reading a machine's console in this cloud")

    def shell(self, engine: Engine, instance: Instance) -> AbstractContextManager[Shell]:
        """Return a context manager that yields a way to run scripts on a machine. It must not need the API server."""
        raise RefusedError("kube-ha can read only a machine's console in this cloud. Omit --component and --follow")

    def managed_parts(self, engine: Engine) -> list[ManagedPart]:
        """Return the state of a managed control plane and of its node pools."""
        return []

    def reserved_addresses(self, engine: Engine, settings: Settings) -> Mapping[str, str]:
        """Return the fixed address of each control plane node."""
        raise RefusedError(
            "cannot list the addresses of the control plane nodes, because they have no fixed addresses on"
            f" {settings.cloud}"
        )

    def forwarding(self, engine: Engine, host: str, port: int) -> Forwarding:
        """Return an object that opens tunnels to a private API server."""
        raise RefusedError(
            f"cannot reach {host}:{port} from this workstation. Connect to the cluster's network through a VPN or"
            " a bastion host"
        )

    def describe_nodes(self, engine: Engine) -> str:
        """Return how many control plane nodes the cloud reports as healthy, as the first words of an error message."""
        return ""

    def explain_remote_kubectl(self, engine: Engine, kubeconfig: str) -> bool:
        """Print how to run kubectl through the cloud's API, if the API server cannot be reached in any other way.

        Return whether the instructions were printed.
        """
        return False

    def remote_kubectl(self, engine: Engine) -> AbstractContextManager[Kubectl] | None:
        """Return a context manager that yields a `Kubectl` for a possibly private cluster.

        For a private cluster, commands run through the cloud's API, such as `az aks command invoke`. Return None if the
        cloud has no such feature.
        """
        return None

    def finish_upgrade(self, engine: Engine, version: str) -> None:
        """Upgrade the node pools to `version`, if the cloud does not upgrade them together with its control plane."""

    def unlock(self, engine: Engine, resources: Sequence[Resource]) -> list[str]:
        """Turn off the cloud's deletion protections. Return a message for each resource that will be kept."""
        return []

    def sweep(self, engine: Engine) -> list[str]:
        """Clean up the cloud resources that remain after this stack's managed cluster (such as EKS) was deleted.

        Return a message for each resource that the user must delete by hand.
        """
        return []

    def clean_network(self, engine: Engine, destroyed: Sequence[Resource]) -> list[str]:
        """Remove what a destroyed cluster's machines added to an existing network. Describe what remains."""
        return []

    def pod_volumes(self, engine: Engine) -> list[str]:
        """Return a message for each PersistentVolume disk that remains after a self-managed cluster is deleted."""
        return []

    def require_api_access(self, settings: Settings) -> None:
        """Raise `RefusedError` if this workstation lacks a program that it needs to reach the stack's API."""

    def delete_workload_data(self, engine: Engine) -> None:
        """Delete the disks and logs that a deleted cluster's workloads left. Only an acceptance test may do this."""

    def find_leftovers(self, engine: Engine, created: Sequence[Resource]) -> list[str]:
        """Ask the cloud which billed resources of a deleted stack still exist. `created` is its former state."""
        return []


def require_program(name: str, page: str) -> None:
    if shutil.which(name) is None:
        raise RefusedError(
            f"kubectl needs the program {name} to reach the cluster, but it is not installed. See {page}"
        )


def for_cloud(cloud: str) -> CloudCommands:
    cloud = Cloud(cloud)
    try:
        return (CLOUDS[cloud].commands or CloudCommands)()
    except ModuleNotFoundError as error:
        raise RefusedError(describe_missing_extra(cloud, error)) from None
