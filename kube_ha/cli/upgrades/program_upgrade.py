"""`kube-ha upgrade` for etcd, containerd, runc and Debian's programs."""

from collections.abc import Mapping
from contextlib import ExitStack
from datetime import UTC, datetime
from typing import Final

from pydantic.alias_generators import to_snake

from kube_ha.cli.base import configuration
from kube_ha.cli.base.component_engine import ComponentEngine
from kube_ha.cli.base.engine import Engine, EngineError
from kube_ha.cli.stack.up import up
from kube_ha.cli.status.assess import assess, shorten
from kube_ha.cli.status.collect import Collector
from kube_ha.cli.status.show import wait_until_settled
from kube_ha.cli.upgrades import upgrade, upgrade_rollout, upgrade_versions
from kube_ha.cli.upgrades.upgrade_state import DesiredVersions
from kube_ha.control_plane import resolution
from kube_ha.operations.base.refused import RefusedError
from kube_ha.operations.upgrades.upgrade_state import is_unfinished
from kube_ha.releases import minor_of
from kube_ha.settings.stack import NAMESPACE, SettingsError
from kube_ha.settings.versions import etcd_version, program_versions
from kube_ha.settings.versions.kubernetes_version import CHECKS
from kube_ha.settings.versions.program_versions import DEBIAN, SETTINGS
from kube_ha.toolchain.debian import debian_lock
from kube_ha.toolchain.progress import print_info

OPTIONS: Final = {"etcd": "--etcd", "containerd": "--containerd", "runc": "--runc", DEBIAN: "--debian-snapshot"}
NOW: Final = "now"


def run(engine: Engine, requested: Mapping[str, str]) -> int:
    """Change the versions of the programs in `requested`, whose keys are those of `OPTIONS`.

    Raises:
        RefusedError: A version is invalid, or a check failed. Nothing was changed.
        EngineError: The update failed. The message explains how to resume or roll back.
    """
    desired = DesiredVersions.from_state(engine)
    if desired.managed:
        raise RefusedError(f"{options(requested)}: the cloud chooses these versions for a managed cluster")
    targets = validate(engine, desired, requested)
    running = {DEBIAN: debian_lock.built_in_date(), **program_versions.running(desired.saved)}
    previous = {program: running[program] for program, version in targets.items() if running[program] != version}
    if any(not is_rollback(program, targets[program], version) for program, version in previous.items()):
        prepare(engine, desired, targets)
    if isinstance(engine, ComponentEngine) and previous:
        print_info(
            f"Next, set {' and '.join(map(argument, targets.items()))} on the component {engine.cluster} in your"
            f" program, and run `pulumi up --stack {engine.stack}`. Then run `kube-ha upgrade --stack {engine.stack}"
            f" {options(targets)}` to wait until the machines are upgraded."
        )
        return 0
    roll_out(engine, targets, previous)
    return 0


def options(versions: Mapping[str, str]) -> str:
    return " ".join(f"{OPTIONS[program]} {version}" for program, version in versions.items())


def argument(target: tuple[str, str]) -> str:
    program, version = target
    return f'etcd={{"version": "{version}"}}' if program == "etcd" else f'{to_snake(SETTINGS[program])}="{version}"'


def is_rollback(program: str, target: str, running: str) -> bool:
    """Return whether a change goes back to an older patch or snapshot. It needs no checks, as it may be the repair."""
    is_same_series = program == DEBIAN or minor_of(target) == minor_of(running)
    return is_same_series and program_versions.is_newer(program, running, target)


def validate(engine: Engine, desired: DesiredVersions, requested: Mapping[str, str]) -> dict[str, str]:
    """Return the full version of each requested program, after checking that the versions exist."""
    if requested.get(DEBIAN, "").lower() == NOW:
        requested = {**requested, DEBIAN: datetime.now(UTC).strftime(program_versions.SNAPSHOT_FORMAT)}
    try:
        settings = configuration.load_with(engine, {SETTINGS[program]: value for program, value in requested.items()})
    except SettingsError as error:
        raise RefusedError(f"{options(requested)}: {error}") from None
    settings = resolution.with_versions(settings, desired.saved)
    if reason := etcd_version.version_change_error(settings.etcd.minor, desired.saved):
        raise RefusedError(f"{options(requested)}: got {reason}")
    require_same_kubernetes(engine, desired)
    upgrade_versions.require_published(settings, desired.saved)
    return {program: program_versions.named(settings)[program] for program in requested}


def require_same_kubernetes(engine: Engine, desired: DesiredVersions) -> None:
    if (configured := upgrade.configured_version(engine, desired)) != desired.control_plane:
        raise RefusedError(
            f"stack {engine.stack} was not changed, because its settings also change Kubernetes to {configured}. Run"
            f" `kube-ha upgrade --stack {engine.stack} --to {configured}` first"
        )


def prepare(engine: Engine, desired: DesiredVersions, targets: Mapping[str, str]) -> None:
    actual = upgrade.read_node_versions(engine, desired)
    if is_unfinished(desired, actual):
        raise RefusedError(f"{options(targets)}: {upgrade.describe_unfinished(engine, desired, actual)}")
    if is_attempted(desired, targets):
        print_info("resuming the upgrade in progress, without new checks or a new snapshot")
        return
    upgrade.check_self_managed(engine, desired, actual, desired.control_plane)
    if not isinstance(engine, ComponentEngine):
        upgrade.take_verified_snapshot(engine)


def is_attempted(desired: DesiredVersions, targets: Mapping[str, str]) -> bool:
    """Return whether an update has started to deploy these versions."""
    return targets.items() <= dict(desired.declaration.get(program_versions.SAVED, {})).items()


def roll_out(engine: Engine, targets: Mapping[str, str], previous: Mapping[str, str]) -> None:
    before = upgrade_rollout.results_before(engine)
    command = f"kube-ha upgrade --stack {engine.stack}"
    hint = f"To resume, run `{command} {options(targets)}`"
    hint += f". To roll back, run `{command} {options(previous)}`" if previous else ""
    try:
        if not isinstance(engine, ComponentEngine):
            engine.env[CHECKS] = "no"
            for program, version in targets.items():
                setting = f"{NAMESPACE}:{SETTINGS[program]}"
                engine.read("config", "set", "--path", setting, version, "--stack", engine.stack)
            up(engine)
        await_machines(engine)
        upgrade_rollout.require_no_regression(engine, before)
    except (EngineError, RefusedError) as error:
        raise EngineError(f"{error}\n{hint}") from None
    except KeyboardInterrupt:
        print_info(f"\nA machine replacement that has already started will continue. {hint}")
        raise
    described = ", ".join(f"{upgrade_versions.title(program)} {version}" for program, version in targets.items())
    commit = (
        "" if isinstance(engine, ComponentEngine) else f". Commit the changed file stacks/Pulumi.{engine.stack}.yaml"
    )
    print_info(f"all machines of the stack run {described}{commit}")


def await_machines(engine: Engine) -> None:
    """Wait until no machine is outdated and the cluster is healthy. Raise `EngineError` if that stops advancing."""
    with ExitStack() as exit_stack:
        collector = Collector(engine, exit_stack)
        fewest = len(assess(collector.collect()).updating)
        while True:
            report = wait_until_settled(lambda: assess(collector.collect()), upgrade_rollout.STALL_SECONDS)
            if report.healthy and not report.updating:
                return
            if len(report.updating) >= fewest:
                reason = report.problems[0].message if report.problems else f"remaining: {shorten(report.updating)}"
                raise EngineError(
                    f"the upgrade has made no progress for {upgrade_rollout.STALL_SECONDS / 60:.0f} minutes ({reason})."
                    f" Check `kube-ha status --stack {engine.stack}`"
                )
            fewest = len(report.updating)
