"""A temporary copy of one revision of kube-ha. It shares no stack, state or machine image with the user's clone."""

import hashlib
import os
import resource
import select
import shutil
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Container, Mapping
from contextlib import suppress
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path
from typing import IO, Final

from kube_ha.local.linux import pidfd, processes
from kube_ha.local.linux.commands import CommandError, run
from kube_ha.node.base.waiting import wait_until_empty
from kube_ha.operations.base.refused import RefusedError
from kube_ha.toolchain import cache
from tests.bench import usage
from tests.bench.samples import SECONDS, Values
from tests.support.hosts.cluster import PASSPHRASE
from tests.support.machines.clone import NOT_CLONED, REPOSITORY

STACK: Final = "kube-ha-bench"
HANG_SECONDS: Final = 3600.0
NOT_INHERITED: Final = ("PULUMI_", "PYTHONPATH", "KUBECONFIG", "MAKE", "MFLAGS", "CI", "STACK", "SUDO_")
"""Prefixes of the environment variables that would lead a command to the user's code, state or clusters."""
COPIED: Final = ("bin", "cni", "pulumi", "image", "images", "libraries", "packages", "tools/pulumi-[0-9]*")


@dataclass(frozen=True)
class Result:
    output: str
    times: Values


def git(*words: str) -> str:
    # Under sudo, the clone belongs to another user.
    return run("git", "-c", f"safe.directory={REPOSITORY}", "-C", str(REPOSITORY), *words).strip()


def resolve(revision: str) -> str:
    try:
        return git("rev-parse", "--verify", "--short=8", "--end-of-options", f"{revision}^{{commit}}")
    except CommandError:
        raise RefusedError(
            f"--against {revision}: {REPOSITORY} has no such commit. Check the name, or run `git fetch`"
        ) from None


def working_revision() -> str:
    """Return the current commit, followed by a hash of the uncommitted changes if there are any."""
    changes = git("status", "--porcelain") + git("diff", "HEAD")
    return resolve("HEAD") + (f"+{hashlib.sha256(changes.encode()).hexdigest()[:6]}" if changes else "")


def isolated(environ: Mapping[str, str], folder: Path) -> dict[str, str]:
    return {
        "UV_CACHE_DIR": str(cache.root().parent / "uv"),
        **{name: value for name, value in environ.items() if not name.startswith(NOT_INHERITED)},
        "KUBE_HA_LOCAL_ROOT": str(folder / "cloud"),
        "XDG_CACHE_HOME": str(folder / "cache"),
        "PULUMI_CONFIG_PASSPHRASE": PASSPHRASE,
        "PYTHONUNBUFFERED": "1",
    }


def copy_cache(shared: Path, own: Path) -> None:
    """Fill a checkout's cache from the user's, with links that no revision writes through.

    A revision deletes the machine images of other revisions, and links its language host into Pulumi's folder.
    Other tools are symbolic links, because a tool's resolved path is part of a machine image's fingerprint.
    """
    (own / "tools").mkdir(parents=True)
    copied = [path for pattern in COPIED for path in shared.glob(pattern)]
    for source in (*shared.glob("tools/*"), *shared.glob("go")):
        if source not in copied:
            (own / source.relative_to(shared)).symlink_to(source)
    for source in copied:
        link = ["--link"] if source.stat().st_dev == own.stat().st_dev else []
        run("cp", "--archive", *link, str(source), str(own / source.relative_to(shared)), timeout=HANG_SECONDS)


class Checkout:
    def __init__(self, folder: Path, logs: Path) -> None:
        self.folder, self.logs = folder, logs
        self.clone, self.cloud = folder / "kube-ha", folder / "cloud"
        self.env = isolated(os.environ, folder)

    def create(self, commit: str | None) -> None:
        """Copy a commit, or the working tree if `commit` is None, and prepare its Python environment."""
        if commit:
            self.clone.mkdir(parents=True)
            git("archive", f"--output={self.folder}/source.tar", commit)
            run("tar", "-xf", f"{self.folder}/source.tar", "-C", str(self.clone))
        else:
            shutil.copytree(REPOSITORY, self.clone, symlinks=True, ignore=shutil.ignore_patterns(*NOT_CLONED))
        if not (self.clone / "bin/kube-ha").exists():
            raise RefusedError(f"--against {commit}: this commit has no bin/kube-ha. Choose a newer commit")
        copy_cache(cache.root(), self.folder / "cache" / cache.root().name)
        (self.clone / ".venv").symlink_to(sys.prefix)
        # A revision with other requirements would change the user's environment, so it gets its own.
        question = ("make", "--question", "environment")
        if subprocess.run(question, cwd=self.clone, env=self.env, capture_output=True, check=False).returncode:
            (self.clone / ".venv").unlink()
        self.run("prepare", "--help", stack=False)
        # Otherwise the first use of each command would include the compilation of its modules.
        sources = (str(self.clone / "kube_ha" / name) for name in ("", "components", "policy"))
        run(str(self.clone / ".venv/bin/python"), "-m", "compileall", "-q", *sources, timeout=HANG_SECONDS)

    def forget_stack(self) -> None:
        """Delete the Pulumi state and the stack file, so that the next `up` is a first one."""
        shutil.rmtree(self.clone / ".state", ignore_errors=True)
        (self.clone / f"stacks/Pulumi.{STACK}.yaml").unlink(missing_ok=True)

    def run(
        self,
        label: str,
        *words: str,
        stack: bool = True,
        accepted: Container[int] = (0,),
        until: Callable[[], bool] = lambda: False,
    ) -> Result:
        """Run this revision's `bin/kube-ha`, and write its output to a log with the seconds since its start.

        Args:
            label: The end of the log's name.
            accepted: The exit codes that are no failure.
            until: A condition on which the command is stopped without a failure. It is checked every second.
        """
        command = ["bin/kube-ha", *words, *(["--stack", STACK] if stack else [])]
        log = self.logs / f"{datetime.now(UTC):%Y%m%d-%H%M%S}-{self.folder.name}-{label.replace(' ', '-')}.log"
        lines: list[str] = []
        own_before, host_before, started = children_seconds(), usage.host_seconds(), time.monotonic()
        process = subprocess.Popen(
            command, cwd=self.clone, env=self.env, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT, text=True, errors="replace", start_new_session=True,
        )  # fmt: skip
        # A daemon that the command starts may keep the pipe open, so the end of the output is not the end of the run.
        reader = threading.Thread(target=copy_lines, args=(command, process.stdout, started, log, lines), daemon=True)
        try:
            reader.start()
            status = wait_for_exit(process, lambda: until() or time.monotonic() > started + HANG_SECONDS)
        finally:
            if process.poll() is None:
                stop_session(process)
        times = {
            SECONDS: time.monotonic() - started,
            "processor seconds": children_seconds() - own_before,
            "processor seconds of the host": usage.host_seconds() - host_before,
        }
        reader.join(5)
        if status not in accepted and not until():
            ending = f"did not end in {HANG_SECONDS:g} s" if status is None else f"ended with exit code {status}"
            raise RefusedError(f"`{' '.join(command)}` {ending}. See {log}, which ends with:\n{''.join(lines[-10:])}")
        return Result("".join(lines), times)


def copy_lines(command: list[str], pipe: IO[str], started: float, log: Path, lines: list[str]) -> None:
    with pipe, log.open("a", buffering=1) as file:
        file.write(f"{datetime.now(UTC):%F %T} UTC {' '.join(command)}\n")
        for line in pipe:
            lines.append(line)
            file.write(f"{time.monotonic() - started:8.2f}  {line}")


def wait_for_exit(process: subprocess.Popen[str], gives_up: Callable[[], bool]) -> int | None:
    """Return the exit code as soon as there is one. `Popen.wait` with a timeout would notice it up to 50 ms late."""
    descriptor = pidfd.open_process(process.pid)
    try:
        while not select.select([descriptor], [], [], 1)[0]:
            if gives_up():
                return None
        return process.wait()
    finally:
        os.close(descriptor)


def stop_session(process: subprocess.Popen[str]) -> None:
    """Stop a command and its descendants. Pulumi's plugins stay in its session, but leave its process group."""

    def members() -> list[int]:
        found = ((int(path.name), processes.stat(int(path.name))) for path in usage.PROC.glob("[0-9]*"))
        return [pid for pid, fields in found if fields and fields[0] != "Z" and int(fields[3]) == process.pid]

    for number in (signal.SIGTERM, signal.SIGKILL):
        for pid in members():
            with suppress(ProcessLookupError):
                os.kill(pid, number)
        wait_until_empty(members, 10, 0.2)
    process.wait()


def children_seconds() -> float:
    spent = resource.getrusage(resource.RUSAGE_CHILDREN)
    return spent.ru_utime + spent.ru_stime
