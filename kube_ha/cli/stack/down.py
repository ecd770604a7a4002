"""`kube-ha down`: destroys a stack, including protected resources, and lists what is deleted and what remains."""

import subprocess
import sys

from kube_ha.cli.access.kubeconfig import digest_path, kubeconfig_path
from kube_ha.cli.backup import bare_bucket
from kube_ha.cli.base import configuration, interrupted
from kube_ha.cli.base.confirmation import confirm
from kube_ha.cli.base.engine import Engine
from kube_ha.cli.clouds import cloud_commands
from kube_ha.cli.stack import leftovers, provider_guards
from kube_ha.local.clients.client import root
from kube_ha.local.cloud import ownership
from kube_ha.operations.base import stack_state
from kube_ha.operations.base.refused import RefusedError
from kube_ha.toolchain.progress import console, print_info


def down(engine: Engine, *, confirmed_name: str = "") -> int:
    """Destroy the stack. After a failure, running the command again resumes the deletion.

    Args:
        confirmed_name: The stack's name, which confirms the deletion without a prompt.

    Raises:
        RefusedError: `confirmed_name` is not the stack's name, a local stack was created from another clone of the
            repository, or the user did not confirm the deletion of a cloud stack.
    """
    if confirmed_name and confirmed_name != engine.stack:
        raise RefusedError(
            f"nothing was changed, because --confirm {confirmed_name} does not match the stack {engine.stack}. Give"
            " --stack and --confirm the same name"
        )
    resources = engine.resources()
    local = stack_state.is_local(resources)
    if local:
        try:
            ownership.check_ownership(root(), engine.stack, engine.env["PULUMI_BACKEND_URL"], known=bool(resources))
        except ownership.OwnershipError as error:
            raise RefusedError(str(error)) from None
    interrupted.release_lock(engine)
    interrupted.clear_pending_creates(engine)
    remaining: list[str] = []
    buckets: list[str] = []
    if not resources:
        print_info(
            f"nothing to delete: stack {engine.stack} has no resources in the Pulumi backend"
            f" {engine.env['PULUMI_BACKEND_URL']}"
        )
    else:
        print_deletion_plan(engine.stack, resources)
        if not local and not confirmed_name:
            confirm(
                engine.stack,
                "delete the cluster and its data",
                f"To delete without a prompt, run `kube-ha down --stack {engine.stack} --confirm {engine.stack}`",
            )
        if not local:
            remaining = disable_cloud_protections(engine, resources)
            buckets = cloud_commands.for_cloud(configuration.load_settings(engine).cloud).kept_buckets(resources)
            provider_guards.disable(engine, resources)
        engine.read("state", "unprotect", "--all", "--yes", "--stack", engine.stack)
        try:
            engine.run("destroy", "--yes", "--skip-preview", "--stack", engine.stack)
            remaining += leftovers.clean_network(engine, resources)
            remaining += [*leftovers.sweep(engine), *leftovers.pod_volumes(engine)]
        finally:
            # Print these after a failure too. Resources that have already left the state are listed nowhere else.
            print_remaining(remaining)
            for bucket in buckets:
                print_info("\n".join(bare_bucket.describe_use(bucket, engine.stack)))
    kubeconfig_path(engine.stack).unlink(missing_ok=True)
    digest_path(kubeconfig_path(engine.stack)).unlink(missing_ok=True)
    if local:
        # Delete resources that an interrupted run created but never recorded in the state.
        purge = [sys.executable, "-m", "kube_ha.local.provider", "purge", "--stack", engine.stack]
        return subprocess.run(purge, cwd=engine.repository, env=engine.env, check=False).returncode
    return 0


def disable_cloud_protections(engine: Engine, resources: list[stack_state.Resource]) -> list[str]:
    return cloud_commands.for_cloud(configuration.load_settings(engine).cloud).unlock(engine, resources)


def print_remaining(remaining: list[str]) -> None:
    if remaining:
        console.print("these resources still exist. To delete them, use the commands shown:")
    for line in remaining:
        print_info(f"  {line}")


def print_deletion_plan(stack: str, resources: list[stack_state.Resource]) -> None:
    deleted, kept = stack_state.describe_data(resources), stack_state.describe_data(resources, kept=True)
    suffix = " and permanently deletes this data:" if deleted else ". No data is lost"
    print_info(f"destroying stack {stack} deletes the cluster{suffix}")
    for line in deleted:
        print_info(f"  {line}")
    if kept:
        console.print("these resources are kept:")
    for line in kept:
        print_info(f"  {line}")
