"""Look up the published versions of a stack's programs, and print those that are newer."""

import time
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from typing import Final

from kube_ha import releases
from kube_ha.cli.base import configuration
from kube_ha.cli.base.engine import Engine
from kube_ha.cli.upgrades.outdated import report as reports
from kube_ha.cli.upgrades.outdated.report import NEWER_KUBE_HA, Behind, Report
from kube_ha.cli.upgrades.upgrade_state import DesiredVersions
from kube_ha.control_plane import resolution
from kube_ha.control_plane.stack_versions import StackVersions
from kube_ha.operations.base.refused import RefusedError
from kube_ha.releases import minor_of, order
from kube_ha.settings.state.records import Saved
from kube_ha.settings.versions import program_versions
from kube_ha.settings.versions.program_versions import DEBIAN
from kube_ha.toolchain.debian import debian_index, debian_lock
from kube_ha.toolchain.downloads import pins, published
from kube_ha.toolchain.downloads.fetcher import Fetcher
from kube_ha.toolchain.machines import cloud_artifacts, inventory
from kube_ha.toolchain.progress import print_info, print_json, print_table, print_text, step, warn
from kube_ha.toolchain.tools.install_method import InstallMethodError

BEHIND: Final = 3
"""Exit status when a fix exists that the user can install with `kube-ha upgrade` or `kube-ha up`."""
INCOMPLETE: Final = 2
PARALLEL_REQUESTS: Final = 8


def run(engine: Engine, *, as_json: bool = False) -> int:
    desired = DesiredVersions.from_state(engine)
    if desired.managed:
        raise RefusedError(
            f"the cloud chooses the patches of stack {engine.stack}. To see its next minor version, run `kube-ha"
            f" upgrade --stack {engine.stack}`"
        )
    planned = StackVersions(resolution.with_versions(configuration.load_settings(engine), desired.saved), desired.saved)
    report = look(engine.stack, planned, desired.saved, Fetcher())
    is_complete = report.not_checked.keys() <= set(inventory.UNLISTED)
    # A look that failed must not hide the fixes that an earlier look found.
    if is_complete or report.behind:
        reports.save(report, reports.path(engine.repository, engine.stack, engine.cluster))
    if as_json:
        print_json(report.model_dump(mode="json"))
    else:
        print_report(report, planned.cloud)
    if any(entry.is_installable for entry in report.behind):
        return BEHIND
    return 0 if is_complete else INCOMPLETE


def look(stack: str, planned: StackVersions, saved: Saved, fetcher: Fetcher) -> Report:
    """Compare the versions of the last update with the published ones. `planned` is what the next update deploys."""
    following, deployed = planned.programs(), program_versions.running(saved)
    # Earlier releases saved only some of the versions.
    running = {**following, **deployed}
    behind: list[Behind] = []
    not_checked = dict.fromkeys(running.keys() & inventory.UNLISTED, "its versions are not listed")

    def read(program: str) -> list[str]:
        if program.startswith(inventory.LIBRARY_PREFIX):
            return published.python_versions(program.removeprefix(inventory.LIBRARY_PREFIX), fetcher)
        return published.go_versions(inventory.GO_MODULES[program], fetcher)

    names = [name for name in running if name in inventory.GO_MODULES or name.startswith(inventory.LIBRARY_PREFIX)]
    with step("published versions"), ThreadPoolExecutor(PARALLEL_REQUESTS) as pool:
        for name, task in {name: pool.submit(read, name) for name in names}.items():
            try:
                behind += filter(None, [compare(stack, name, running[name], following.get(name, ""), task.result())])
            except InstallMethodError as error:
                not_checked[name] = str(error)
    if purpose := inventory.DEBIAN_PURPOSES.get(planned.cloud):
        try:
            behind += outdated_packages(stack, planned.cloud, purpose, saved, fetcher)
        except InstallMethodError as error:
            not_checked["Debian's programs"] = str(error)
    return Report(stack=stack, time=time.time(), versions=deployed, behind=tuple(behind), not_checked=not_checked)


def compare(stack: str, program: str, running: str, planned: str, versions: Sequence[str]) -> Behind | None:
    current = published.three_numbers(running.partition(".post")[0])
    if not releases.VERSION.fullmatch(current):
        return None
    fix, newest = (
        version if version and order(version) > order(current) else ""
        for version in (published.newest(versions, minor_of(current)), published.newest(versions))
    )
    if not newest:
        return None
    option = "--to" if program == "kubernetes" else f"--{program}"
    if program == "kubernetes" or (fix and program in program_versions.DEFAULTS):
        next_step = f"kube-ha upgrade --stack {stack}" + (f" {option} {fix}" if fix else "")
    else:
        next_step = NEWER_KUBE_HA if planned in ("", running) else f"kube-ha up --stack {stack}"
    name = program.removeprefix(inventory.LIBRARY_PREFIX) + " (Python)" * program.startswith(inventory.LIBRARY_PREFIX)
    return Behind(name=name, running=running, fix=fix, newest=newest, next_step=next_step, source=program)


def outdated_packages(stack: str, cloud: str, purpose: str, saved: Saved, fetcher: Fetcher) -> Iterator[Behind]:
    """Yield the Debian packages that have a newer version. Debian's stable releases publish only fixes."""
    date, own_date = program_versions.running(saved).get(DEBIAN, ""), debian_lock.built_in_date()
    if date and date < own_date:
        up = f"kube-ha up --stack {stack}"
        yield Behind(name="Debian's programs", running=date, fix=own_date, newest=own_date, next_step=up, source=DEBIAN)
    stored = pins.Pins.from_saved(saved, date)
    # Debian publishes a fix for all architectures, so one is enough.
    architecture = next((key.split()[2] for key in stored.debian if key.startswith(f"{date} ")), "amd64")
    for suite in cloud_artifacts.debian_suites(cloud):
        with pins.select(stored):
            locked = debian_lock.locked(architecture, purpose, suite)
        available = debian_index.read(architecture, suite, fetcher)
        for name, version in ((package.fields["Package"], package.fields["Version"]) for package in locked):
            if name in available and debian_index.compare(newest := available[name].fields["Version"], version) > 0:
                yield Behind(
                    name=f"{name} (Debian {suite})",
                    running=version,
                    fix=newest,
                    newest=newest,
                    next_step=f"kube-ha upgrade --stack {stack} --debian-snapshot now",
                    source=DEBIAN,
                )


def print_report(report: Report, cloud: str) -> None:
    if report.behind:
        rows = ((entry.name, entry.running, entry.fix or "-", entry.newest) for entry in report.behind)
        print_table(("program", "running", "newest fix", "newest"), rows, log_width=None)
        print()
    elif report.not_checked.keys() <= set(inventory.UNLISTED):
        print_info(f"nothing is outdated on the machines of stack {report.stack}")
    for next_step in dict.fromkeys(entry.next_step for entry in report.behind):
        names = [entry.name.partition(" (")[0] for entry in report.behind if entry.next_step == next_step]
        print_text(f"{', '.join(dict.fromkeys(names))}:\n  {next_step}")
    for reason in dict.fromkeys(report.not_checked.values()):
        warn(f"not checked: {', '.join(name for name, why in report.not_checked.items() if why == reason)}: {reason}")
    if cloud == "aws":
        print_info(f"For the kernel and the rest of the system, run `kube-ha patch --stack {report.stack} --dry-run`")
