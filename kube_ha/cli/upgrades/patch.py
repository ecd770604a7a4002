"""`kube-ha patch`: replaces the machines with machines from the newest image, which brings the newest kernel.

The user's own servers are updated in place instead (`cli/clouds/hosts/patch.py`).
"""

import time
from collections.abc import Sequence
from typing import Final

from kube_ha.cli.base.component_engine import ComponentEngine
from kube_ha.cli.base.engine import Engine, EngineError
from kube_ha.cli.clouds import cloud_commands
from kube_ha.cli.clouds.cloud_commands import CloudCommands
from kube_ha.cli.clouds.hosts import patch as hosts
from kube_ha.cli.stack.up import up
from kube_ha.cli.status.show import show_status
from kube_ha.cli.upgrades.machine_images import Image
from kube_ha.cli.upgrades.upgrade_state import DesiredVersions
from kube_ha.components.aws.images import RELEASES
from kube_ha.control_plane.machine_progress import CALLER_WAITS
from kube_ha.hosts.patch import Request
from kube_ha.operations.base.refused import RefusedError
from kube_ha.operations.base.stack_state import is_managed
from kube_ha.settings.stack import NAMESPACE
from kube_ha.toolchain.progress import print_info

SETTING: Final = f"{NAMESPACE}:machines.image"
DEFAULT_SECONDS: Final = 14_400
"""Default of `--timeout`. The update itself then waits, which reports a bad image sooner."""


def patch(engine: Engine, *, debian: int | None, dry_run: bool, timeout: int, on_hosts: Request | None = None) -> int:
    """Print the age of the machines' images. Unless `dry_run` is set, roll the newest image through the cluster.

    Raises:
        RefusedError: The cluster does not use Debian's official images on a cloud, or the release is not supported.
    """
    if debian is not None and debian not in RELEASES:
        raise RefusedError(f"--debian {debian}: this release is not supported. Use {' or '.join(map(str, RELEASES))}")
    declaration = DesiredVersions.from_state(engine).declaration
    cloud = cloud_commands.for_cloud(declaration["cloud"])
    request = on_hosts or Request()
    if cloud.has_existing_machines:
        if debian is not None:
            raise RefusedError("--debian: kube-ha does not change the release of your own hosts. Use --command")
        return hosts.patch(engine, request, dry_run=dry_run)
    if request.command or request.always_reboot or request.names or request.batch:
        raise RefusedError("--command, --reboot, --host and --batch apply only to your own hosts. Remove the option")
    if is_managed(declaration):
        if debian is not None:
            raise RefusedError(
                f"--debian: the nodes of stack {engine.stack} use their cloud's image. Remove the option"
            )
        cloud.patch_managed(engine, dry_run=dry_run)
        return 0
    return replace_machines(engine, cloud, debian, dry_run=dry_run, timeout=timeout)


def replace_machines(engine: Engine, cloud: CloudCommands, debian: int | None, *, dry_run: bool, timeout: int) -> int:
    current, now = cloud.machine_images(engine), time.time()
    if not current:
        raise RefusedError(
            f"stack {engine.stack} does not boot from a cloud image, so there is nothing to patch. Its machines share"
            " this host's kernel"
        )
    for image in current:
        print_info(f"current image: {image.describe(now)}")
    release, architecture = choose_release(current, debian)
    newest = cloud.newest_image(engine, release, architecture)
    print_info(f"newest image:  {newest.describe(now)}")
    if release < RELEASES[-1]:
        print_info(f"Debian {release} has only long-term support. To move on, add `--debian {RELEASES[-1]}`")
    if dry_run:
        return 0
    if current == [newest]:
        print_info("the stack already has the newest image")
    elif isinstance(engine, ComponentEngine):
        print_info(
            f'In your program, set the component\'s argument `machines={{"image": "{newest.id}"}}`. Then run `pulumi up'
            f" --stack {engine.stack}`"
        )
        return 0
    else:
        if timeout != DEFAULT_SECONDS:
            engine.env[CALLER_WAITS] = "yes"
        deploy(engine, newest, current[0])
    return show_status(engine, wait_seconds=timeout, as_json=False)


def choose_release(current: Sequence[Image], requested: int | None) -> tuple[int, str]:
    """Return the Debian release and the architecture to patch to. Without a request, keep the oldest release in use."""
    if custom := [image.id for image in current if image.created is not None and image.release is None]:
        raise RefusedError(
            f"image {custom[0]} is not an official Debian image, so kube-ha cannot find a newer one. Build a new image,"
            f" set {SETTING} to it, and update the stack"
        )
    known = [(image.release, image.architecture) for image in current if image.release is not None]
    if not known:
        raise RefusedError(
            f"image {current[0].id} is no longer available, so its Debian release is unknown. Set {SETTING} to a"
            " current image, and update the stack"
        )
    release, architecture = min(known)
    return requested or release, architecture


def deploy(engine: Engine, image: Image, previous: Image) -> None:
    engine.read("config", "set", "--path", SETTING, image.id, "--stack", engine.stack)
    print_info(
        f"set {SETTING} to {image.id}. Commit the changed file stacks/Pulumi.{engine.stack}.yaml. To roll back, set it"
        f" to {previous.id} and run `kube-ha up --stack {engine.stack}`"
    )
    try:
        up(engine)
    except (EngineError, RefusedError) as error:
        raise EngineError(f"{error}\nTo resume, run this command again") from None
