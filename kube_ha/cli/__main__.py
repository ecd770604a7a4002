"""Command line: what is done to one stack, and with it. Each command has a target of the Makefile."""

import argparse
import os
import sys
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from pathlib import Path
from typing import Final

from kube_ha.cli import (
    add_ons,
    balancer,
    changes,
    cis,
    component_upgrade,
    fetch_snapshot,
    kubeconfig,
    monitoring,
    recovery_keys,
    rotation,
    snapshots,
    time_parsing,
    worker,
)
from kube_ha.cli.check import check
from kube_ha.cli.component_engine import ComponentEngine, is_own_program
from kube_ha.cli.connect import connect
from kube_ha.cli.down import down
from kube_ha.cli.engine import Engine, EngineError
from kube_ha.cli.key_rotation import ServiceKeyRotation
from kube_ha.cli.kubectl import install_kubectl
from kube_ha.cli.monitor import monitor
from kube_ha.cli.object_store import open_storage
from kube_ha.cli.refused import RefusedError
from kube_ha.cli.restore import RestoreOptions, restore
from kube_ha.cli.undelete import UndeleteOptions, undelete
from kube_ha.cli.up import preview, up
from kube_ha.cli.upgrade import upgrade
from kube_ha.commands import FOR_COMPONENTS
from kube_ha.node.agent.cloud import CloudError
from kube_ha.settings.text_files import UnreadableError
from kube_ha.toolchain import environment
from kube_ha.toolchain.cache import MissingToolError
from kube_ha.toolchain.install_method import InstallMethodError
from kube_ha.toolchain.progress import print_error, print_info

USE_KUBECTL: Final = ("add-ons", "restore", "undelete", "upgrade", "worker")


def main(arguments: Sequence[str]) -> int:
    """Run one command; the exit status."""
    options = parser().parse_args(arguments)
    try:
        if is_own_program(environment.REPOSITORY):
            return run_for_component(options)
        if getattr(options, "cluster", "") not in ("", options.stack):
            raise RefusedError(
                f"CLUSTER={options.cluster}: a stack file has one cluster, named like its stack; remove it"
            )
        return COMMANDS[options.command].run(Engine(options.stack, environment.REPOSITORY), options)
    except (InstallMethodError, EngineError, RefusedError, MissingToolError, CloudError, UnreadableError) as error:
        print_error(error)
        return 1


def run_for_component(options: argparse.Namespace) -> int:
    """Run a command on a control plane component in a user's own program."""
    if options.command not in FOR_COMPONENTS:
        raise RefusedError(
            f"{options.command} works only on stack files, and {environment.REPOSITORY} is a program of your own. Use"
            f" `pulumi preview`, `pulumi up` and `pulumi destroy`, or one of: {', '.join(FOR_COMPONENTS)}"
        )
    engine = ComponentEngine(options.stack, environment.REPOSITORY, options.cluster)
    if options.command in USE_KUBECTL and engine.cluster:
        install_kubectl()
    if options.command == "upgrade":
        return component_upgrade.run(engine, options.to)
    return COMMANDS[options.command].run(engine, options)


def parser() -> argparse.ArgumentParser:
    """The command line."""
    top = argparse.ArgumentParser(prog="python -m kube_ha.cli", description=__doc__)
    commands = top.add_subparsers(dest="command", required=True, metavar="COMMAND")
    made = {name: commands.add_parser(name, help=each.what, description=each.what) for name, each in COMMANDS.items()}
    for command in made.values():
        command.add_argument("stack", help="name of the Pulumi stack")
    for name in FOR_COMPONENTS:
        made[name].add_argument("--cluster", default="", help="the component's name, if the stack has several")
    for name in ("recovery-keys", "fetch-snapshot"):
        made[name].add_argument("file", type=place, help="where it goes; it must not be there yet")
    made["adopt-keys"].add_argument("file", type=place, help="what recovery-keys wrote")
    made["worker"].add_argument("zone", help="where the machine is; one of the stack's")
    made["balancer"].add_argument("kind", help=", ".join(balancer.KINDS))
    made["balancer"].add_argument("--address", default="", help="its own, where the stack's file has its name")
    made["monitoring"].add_argument(
        "folder", type=place, help="where the files go; those of an earlier run are replaced"
    )
    for name in ("prove", "fetch-snapshot", "restore", "undelete"):
        made[name].add_argument("--snapshot", help="its name, as `snapshots` shows it; default: the newest")
    made["upgrade"].add_argument("--to", default="", help="a version of Kubernetes; default: only say which there are")
    restoring = made["restore"]
    for each in (restoring, made["undelete"]):
        each.add_argument("--at", help=f"as it was at this time: {time_parsing.EXAMPLES}")
    made["changes"].add_argument("--since", default="30m", help="30m, 2h, 1d, or a time")
    made["changes"].add_argument("--kind", default="", help="only of this kind, also one that is left out otherwise")
    for name, use in (("undelete", "whose deleted objects come back"), ("changes", "only what is in it")):
        made[name].add_argument("--namespace", default="", help=use)
    made["undelete"].add_argument("--object", default="", help="only this one: kind/name, or kind/namespace/name")
    made["undelete"].add_argument("--overwrite", action="store_true", help="also set back what was changed since")
    made["changes"].add_argument("--object", default="", help="what each change was: kind/namespace/name")
    restoring.add_argument(
        "--from", dest="source", type=place, help="a file that fetch-snapshot wrote, of another stack"
    )
    restoring.add_argument("--dry-run", action="store_true", help="only say what would be lost")
    restoring.add_argument("--supersede", action="store_true", help="though another restore runs")
    for name in ("rotate-authorities", "rotate-keys", "restore", "undelete"):
        made[name].add_argument("--yes", action="store_true", help="do not ask")
    made["rotate-keys"].add_argument("--now", action="store_true", help="do not wait until old tokens have ended")
    return top


def run_restore(engine: Engine, options: argparse.Namespace) -> int:
    """`restore` with its options."""
    at = moment(options.at) if options.at else None
    wanted = RestoreOptions(options.snapshot, at, options.dry_run, options.yes, options.supersede, options.source)
    return restore(engine, wanted)


def run_changes(engine: Engine, options: argparse.Namespace) -> int:
    """`changes` with its options."""
    wanted = changes.ChangesOptions(options.since, options.namespace, options.kind, options.object)
    return changes.print_changes(open_storage(engine), wanted)


def run_undelete(engine: Engine, options: argparse.Namespace) -> int:
    """`undelete` with its options."""
    at = moment(options.at) if options.at else None
    deleted = UndeleteOptions(options.namespace, options.object, options.snapshot, at, options.yes, options.overwrite)
    return undelete(engine, deleted)


def moment(text: str) -> str:
    """The time that was typed, with its zone; says how it was read.

    Raises:
        RefusedError: that is not clear.
    """
    try:
        found = time_parsing.parse_time(text, datetime.now().astimezone())
    except time_parsing.InvalidTimeError as error:
        raise RefusedError(f"AT={text}: {error}") from None
    print_info(f"AT={text}: {found:%A} {found.isoformat(sep=' ')}")
    return found.isoformat()


def place(text: str) -> Path:
    """A path as it was typed. Only bash expands the tilde in `FILE=~/keys.json`."""
    return Path(text).expanduser() if text.partition("/")[0] == "~" else Path(text)


def new(file: Path) -> Path:
    """A file that is to be written.

    Raises:
        RefusedError: its folder is missing, or is not this user's to write to.
    """
    if not file.parent.is_dir():
        raise RefusedError(f"FILE={file}: there is no folder {file.parent}; make it first")
    if not os.access(file.parent, os.W_OK):
        raise RefusedError(f"FILE={file}: you may not write to the folder {file.parent}")
    return file


@dataclass(frozen=True)
class Command:
    """A command's help and its function."""

    what: str
    run: Callable[[Engine, argparse.Namespace], int]


COMMANDS: Final[Mapping[str, Command]] = {
    "up": Command("bring a stack up and say how to use it", lambda engine, _: up(engine)),
    "upgrade": Command(
        "go to another version of Kubernetes, up or back", lambda engine, options: upgrade(engine, options.to)
    ),
    "down": Command("destroy a stack and all its data", lambda engine, _: down(engine)),
    "check": Command("what would stop an up in a cloud's account, and its cost", lambda engine, _: check(engine)),
    "preview": Command("what up would change, judged by the policies", lambda engine, _: preview(engine)),
    "connect": Command("open a way to a private API, until Ctrl-C", lambda engine, _: connect(engine)),
    "kubeconfig": Command(
        "print the administrator's kubeconfig", lambda engine, _: kubeconfig.print_kubeconfig(engine)
    ),
    "add-ons": Command(
        "print what spreads a managed cluster's add-ons", lambda engine, _: add_ons.print_manifests(engine)
    ),
    "worker": Command(
        "print a worker's cloud-init", lambda engine, options: worker.print_user_data(engine, options.zone)
    ),
    "balancer": Command(
        "print the configuration for a load balancer of your own",
        lambda engine, options: balancer.print_configuration(engine, options.kind, options.address),
    ),
    "cis": Command("judge the machines by the CIS Kubernetes Benchmark", lambda engine, _: cis.run(engine)),
    "monitor": Command("show dashboards and alerts of a local stack, until Ctrl-C", lambda engine, _: monitor(engine)),
    "monitoring": Command(
        "write dashboards, alert rules and scrape configuration",
        lambda engine, options: monitoring.write(engine, options.folder),
    ),
    "snapshot": Command("snapshot etcd now", lambda engine, _: snapshots.take(open_storage(engine))),
    "snapshots": Command("show etcd's snapshots", lambda engine, _: snapshots.print_snapshots(open_storage(engine))),
    "prove": Command(
        "restore a snapshot beside the cluster and compare",
        lambda engine, options: snapshots.verify(open_storage(engine), options.snapshot),
    ),
    "fetch-snapshot": Command(
        "write a snapshot to a file",
        lambda engine, options: fetch_snapshot.fetch(open_storage(engine), options.snapshot, new(options.file)),
    ),
    "restore": Command("make etcd what it was, or what a snapshot holds", run_restore),
    "changes": Command("show what was created, changed and deleted", run_changes),
    "undelete": Command("bring deleted objects back", run_undelete),
    "recovery-keys": Command(
        "write the keys that a restore into another stack takes",
        lambda engine, options: recovery_keys.export_keys(open_storage(engine), new(options.file)),
    ),
    "adopt-keys": Command(
        "give a stack that is not up yet the keys of another",
        lambda engine, options: recovery_keys.adopt(engine, options.file),
    ),
    "rotate-authorities": Command(
        "take the next of three steps to new certificate authorities",
        lambda engine, options: rotation.rotate(engine, rotation.CaRotation(), yes=options.yes),
    ),
    "rotate-keys": Command(
        "take the next of three steps to new keys of service accounts and of Secrets at rest",
        lambda engine, options: rotation.rotate(engine, ServiceKeyRotation(at_once=options.now), yes=options.yes),
    ),
}


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
