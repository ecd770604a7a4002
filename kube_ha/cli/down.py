"""`make down`: says which data goes, then destroys the stack with what is protected, and says what stays."""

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
    """Destroy the stack; the exit status. Run again after a failure, it goes on.

    Raises:
        RefusedError: it is another clone's, or it is not on this machine and nobody confirmed that all of it goes.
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
    stays: list[str] = []
    if not resources:
        say(f"stack {engine.stack} has no resources in {engine.env['PULUMI_BACKEND_URL']}")
    else:
        announce(engine.stack, resources)
        if not local:
            confirm(engine.stack, "delete all of it", "run `make down` on a terminal")
            stays = unlock(engine, resources)
            provider_guards.lift(engine, resources)
        engine.read("state", "unprotect", "--all", "--yes", "--stack", engine.stack)
        try:
            engine.run("destroy", "--yes", "--skip-preview", "--stack", engine.stack)
            stays += [*leftovers.sweep(engine), *leftovers.volumes(engine)]
        finally:
            # Also where it failed: what is no longer in the state by then is named nowhere else.
            tell(stays)
    kubeconfig_path(engine.stack).unlink(missing_ok=True)
    if local:
        # Resources that an interrupted run made and never wrote into the state.
        purge = [sys.executable, "-m", "kube_ha.local.provider", "purge", "--stack", engine.stack]
        return subprocess.run(purge, cwd=engine.repository, env=engine.env, check=False).returncode
    return 0


def unlock(engine: Engine, resources: list[deletion.Resource]) -> list[str]:
    """Lift what the cloud itself protects; what stays there all the same, a line each."""
    return cloud_commands.of(configuration.settings(engine).cloud).unlock(engine, resources)


def tell(stays: list[str]) -> None:
    """Name what outlives the stack."""
    if stays:
        console.print("still there, with the command that removes it:")
    for line in stays:
        say(f"  {line}")


def announce(stack: str, resources: list[deletion.Resource]) -> None:
    """Say what is lost, and what is not."""
    gone, kept = deletion.data(resources), deletion.data(resources, kept=True)
    holds = " and permanently its data:" if gone else "; no data is lost"
    say(f"stack {stack}: this deletes the cluster{holds}")
    for line in gone:
        say(f"  {line}")
    if kept:
        console.print("it keeps:")
    for line in kept:
        say(f"  {line}")
