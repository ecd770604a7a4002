"""`kube-ha down`: lists the data to be deleted, destroys the stack including protected resources, and lists what
remains.
"""

import subprocess
import sys

from kube_ha.cli import cloud_commands, configuration, deletion, interrupted, leftovers, provider_guards
from kube_ha.cli.confirmation import confirm
from kube_ha.cli.engine import Engine
from kube_ha.cli.kubeconfig import kubeconfig_path
from kube_ha.cli.refused import RefusedError
from kube_ha.local.provider import ownership
from kube_ha.local.provider.client import root
from kube_ha.toolchain.progress import console, say


def down(engine: Engine) -> int:
    """Destroy the stack. After a failure, running the command again resumes the deletion.

    Raises:
        RefusedError: The stack belongs to another clone, or the user did not confirm the deletion of a cloud stack.
    """
    resources = engine.resources()
    local = deletion.is_local(resources)
    if local:
        try:
            ownership.refuse(root(), engine.stack, engine.env["PULUMI_BACKEND_URL"], known=bool(resources))
        except ownership.StrangerError as error:
            raise RefusedError(str(error)) from None
    interrupted.release_lock(engine)
    interrupted.forget_creates(engine)
    remaining: list[str] = []
    if not resources:
        say(f"stack {engine.stack} has no resources in {engine.env['PULUMI_BACKEND_URL']}")
    else:
        announce(engine.stack, resources)
        if not local:
            confirm(
                engine.stack,
                "delete the cluster and its data",
                f"Run `kube-ha down --stack {engine.stack}` in a terminal",
            )
            remaining = unlock(engine, resources)
            provider_guards.lift(engine, resources)
        engine.read("state", "unprotect", "--all", "--yes", "--stack", engine.stack)
        try:
            engine.run("destroy", "--yes", "--skip-preview", "--stack", engine.stack)
            remaining += [*leftovers.sweep(engine), *leftovers.volumes(engine)]
        finally:
            # Print these after a failure too. Resources that have already left the state are listed nowhere else.
            tell(remaining)
    kubeconfig_path(engine.stack).unlink(missing_ok=True)
    if local:
        # Delete resources that an interrupted run created but never recorded in the state.
        purge = [sys.executable, "-m", "kube_ha.local.provider", "purge", "--stack", engine.stack]
        return subprocess.run(purge, cwd=engine.repository, env=engine.env, check=False).returncode
    return 0


def unlock(engine: Engine, resources: list[deletion.Resource]) -> list[str]:
    """Turn off the cloud's deletion protections. Return a line for each resource that will be kept."""
    return cloud_commands.of(configuration.settings(engine).cloud).unlock(engine, resources)


def tell(stays: list[str]) -> None:
    if stays:
        console.print("these resources still exist. To delete them, use the commands shown:")
    for line in stays:
        say(f"  {line}")


def announce(stack: str, resources: list[deletion.Resource]) -> None:
    deleted, kept = deletion.data(resources), deletion.data(resources, kept=True)
    suffix = " and permanently deletes this data:" if deleted else ". No data is lost"
    say(f"stack {stack}: this deletes the cluster{suffix}")
    for line in deleted:
        say(f"  {line}")
    if kept:
        console.print("these resources are kept:")
    for line in kept:
        say(f"  {line}")
