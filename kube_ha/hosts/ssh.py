"""Run commands as root on a host, with OpenSSH's client and the user's own SSH configuration."""

import os
import re
import shlex
import shutil
import subprocess
import tempfile
import threading
import time
from collections.abc import Iterable, Sequence
from contextlib import suppress
from pathlib import Path
from typing import IO, Final, Self

from pydantic import Field

from kube_ha.node.etcd.record import Stored
from kube_ha.settings.hosts import DESTINATION
from kube_ha.settings.text import text_files

SSH_FAILED: Final = 255
CONNECT_SECONDS: Final = 60
AS_ROOT: Final = 'PATH=$PATH:/usr/sbin:/sbin; if [ "$(id -u)" = 0 ]; then exec "$@"; fi; exec sudo -n "$@"'
CONNECTED: Final = "kube-ha connected"

LOGINS: Final = threading.BoundedSemaphore(8)
"""Limits the concurrent logins. From 10 on, a bastion with sshd's default `MaxStartups` drops some at random."""
DROPPED: Final = re.compile(r"MaxStartups|(kex|ssh)_exchange_identification: (read: )?Connection (closed|reset)")
DROPPED_PAUSES: Final = (0.5, 1.5)
"""Seconds before each new attempt after an SSH server has dropped the connection, before any authentication."""
SUDO_FIXES: Final = {
    "must have a tty": "sudo requires a terminal ({output}). Add `Defaults:<user> !requiretty` with visudo",
    "sudo(-rs)?: .*(password|authentication) is required|is not (in the sudoers file|allowed to (execute|run sudo))": (
        "the SSH user cannot run sudo without a password ({output}). Log in as root, or add"
        " `<user> ALL=(ALL) NOPASSWD: ALL` with visudo"
    ),
    "sudo: (command )?not found": "sudo is not installed. Log in as root, or install sudo",
}
SUDO_WARNING: Final = re.compile(r"^sudo: unable to resolve host .*\n?", re.MULTILINE)

OPTIONS: Final = """\
BatchMode yes
ConnectTimeout 10
ServerAliveInterval 5
ServerAliveCountMax 4
ForwardAgent no
RequestTTY no
RemoteCommand none
ControlPersist no
"""
"""Settings that come before the user's, and therefore win. OpenSSH applies them to a bastion too."""


class HostError(Exception):
    """An operation on a host failed. The message names the host and the fix."""


class UnreachableError(HostError):
    """SSH could not connect or log in, or the connection broke."""


class HostKeyError(UnreachableError):
    """The host's key is unknown or has changed."""


class LoginError(UnreachableError):
    """The server responds, but has refused the login."""


class TooManyKeysError(LoginError):
    """The server ended the login before SSH offered the right key. More attempts could get this address banned."""


class Target(Stored):
    """How to reach one host."""

    name: str
    destination: str
    """`[user@]host[:port]`, where `host` may be an alias from the user's SSH configuration."""
    user: str = ""
    host_key: str = ""
    config_file: str = ""
    jump_host: str = ""
    accept_new_host_keys: bool = False
    private_key: str = Field(default="", repr=False)


def configuration(target: Target, folder: Path) -> str:
    """Render an ssh_config that enforces host key checks, and then includes the user's configuration."""
    own = [str(Path(target.config_file).expanduser().absolute())] if target.config_file else []
    included = own or ["~/.ssh/config", "/etc/ssh/ssh_config"]
    lines = [
        f"StrictHostKeyChecking {'accept-new' if target.accept_new_host_keys else 'yes'}",
        *([f'IdentityFile "{folder}/key"'] if target.private_key else []),
        *(f'Include "{file}"' for file in included),
        # Unless the user has chosen ciphers, prefer the cipher that processors accelerate. It speeds up the upload.
        "Ciphers ^aes128-gcm@openssh.com",
    ]
    return OPTIONS + "".join(f"{line}\n" for line in lines)


def arguments(target: Target, folder: Path) -> list[str]:
    """Return ssh's options for a host, followed by the host."""
    match = DESTINATION.fullmatch(target.destination)
    if match is None:
        raise HostError(f"{target.name}: {target.destination!r} is not of the form [user@]host[:port]")
    options = {"User": match["user"] or target.user, "Port": match["port"], "ProxyJump": target.jump_host}
    if target.host_key:
        pinned = {"UserKnownHostsFile": f"{folder}/known_hosts", "GlobalKnownHostsFile": "/dev/null"}
        options |= {**pinned, "HostKeyAlias": target.name, "StrictHostKeyChecking": "yes"}
    return ["-F", f"{folder}/config", *(f"-o{name}={value}" for name, value in options.items() if value), match["host"]]


def connection_error(target: Target, output: str) -> UnreachableError:
    """Turn ssh's error output into an error with the fix."""
    lines = [line.strip() for line in output.splitlines() if line.strip(" @")]
    if "IDENTIFICATION HAS CHANGED" in output:
        forget = next((line for line in lines if line.startswith("ssh-keygen ")), "ssh-keygen -R <host>")
        fix = "set its new `hostKey`" if target.host_key else f"run `{forget}`, then connect once with ssh"
        return HostKeyError(f"{target.name}: an SSH host key has changed. If you reinstalled the host, {fix}")
    if "Host key verification failed" in output:
        return HostKeyError(
            f"{target.name}: the SSH host key of {target.destination}, or of its bastion, is unknown. Connect once with"
            " ssh and compare the fingerprint, or set the host's `hostKey`, or set kube-ha:ssh.acceptNewHostKeys"
        )
    if "Too many authentication failures" in output:
        return TooManyKeysError(
            f"{target.name}: {target.destination}, or its bastion, allows fewer login attempts than ssh-agent has keys."
            " In your SSH configuration, set `IdentitiesOnly yes` and `IdentityFile` for it, or set"
            " kube-ha:ssh.privateKey"
        )
    fix = (
        "Load your key into ssh-agent, and check kube-ha:ssh.user. kube-ha cannot type passwords"
        if "Permission denied" in output
        else "If the host is gone for good, reinstall it or replace it in kube-ha:hosts"
    )
    reason = "; ".join(lines[-3:]).rstrip(".") or "no response"
    kind = LoginError if "Permission denied" in output else UnreachableError
    return kind(f"{target.name}: `ssh {target.destination}` failed ({reason}). {fix}")


def command_error(name: str, status: int, output: str) -> HostError:
    output = SUDO_WARNING.sub("", output).strip()
    for pattern, fix in SUDO_FIXES.items():
        if re.search(pattern, output.partition("\n")[0]):
            return HostError(f"{name}: {fix.format(output=output)}")
    return HostError(f"{name}: {output or f'a command failed with exit code {status}'}")


def check_config_file(path: str) -> None:
    """Raise `HostError` if the user's SSH configuration cannot be found. ssh would silently continue without it."""
    file = Path(os.path.expanduser(path))  # noqa: PTH111 - Path.expanduser raises for an unknown user
    try:
        if not text_files.is_file(file):
            raise HostError(f"kube-ha:ssh.configFile: {path} does not exist. Correct the path")
    except OSError as error:
        raise HostError(f"kube-ha:ssh.configFile: {path} cannot be read: {error.strerror}") from None


class Ssh:
    """One connection to a host, which all commands share. It ends when this process ends."""

    def __init__(self, target: Target) -> None:
        """Connect, or raise `UnreachableError`."""
        if not shutil.which("ssh"):
            raise HostError("OpenSSH's client `ssh` is not installed on this workstation. Install it")
        if target.config_file:
            check_config_file(target.config_file)
        self.target = target
        # The path of a socket is limited to about 100 characters, and macOS has a long temporary directory.
        self._temporary = tempfile.TemporaryDirectory(prefix="kube-ha-ssh-", dir="/tmp")
        folder = self._folder = Path(self._temporary.name)
        (folder / "config").write_text(configuration(target, folder))
        (folder / "known_hosts").write_text(f"{target.name} {target.host_key}\n")
        (folder / "key").touch(mode=0o600)
        (folder / "key").write_text(f"{target.private_key.strip()}\n")
        # ssh offers the agent's keys first, and a hardened server allows only four attempts.
        output = self._log_in("-oIdentitiesOnly=yes") if target.private_key else self._log_in()
        if target.private_key and "Permission denied" in (output or ""):
            output = self._log_in()  # The key may be only for the bastion.
        (folder / "key").unlink()
        if output is not None:
            self._temporary.cleanup()
            raise connection_error(target, output)

    def _log_in(self, *options: str) -> str | None:
        """Start the shared connection. Return None on success, and otherwise ssh's error output."""
        command = self.command("-M", "-oClearAllForwardings=yes", *options, remote=f"echo; echo {CONNECTED}; exec cat")
        pauses = iter(DROPPED_PAUSES)
        while True:
            with LOGINS, (self._folder / "errors").open("wb") as errors:
                self._master = start(command, stderr=errors)
                if await_line(self._master, CONNECTED, CONNECT_SECONDS):
                    return None
            stop(self._master)
            output = (self._folder / "errors").read_text(errors="replace")
            # A bastion that cannot reach the host also closes the connection.
            if not DROPPED.search(output) or "open failed" in output or (pause := next(pauses, None)) is None:
                return output
            time.sleep(pause)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        stop(self._master)
        self._temporary.cleanup()

    def delete_files(self) -> None:
        """Delete the connection's temporary files. Running commands continue, but no other command can start."""
        self._temporary.cleanup()

    @property
    def is_open(self) -> bool:
        return self._master.poll() is None

    def command(self, *options: str, remote: str = "") -> list[str]:
        """Return an ssh command line that uses this connection."""
        shared = ("-S", str(self._folder / "socket"), *(() if "-M" in options else ("-oControlMaster=no",)))
        return ["ssh", *shared, *options, *arguments(self.target, self._folder), *filter(None, [remote])]

    def as_root(self, words: Sequence[object]) -> list[str]:
        remote = shlex.join(["sh", "-c", AS_ROOT, "sh", *map(str, words)])
        return self.command("-oClearAllForwardings=yes", remote=remote)

    def run(self, *words: object, stdin: bytes | Iterable[bytes] = b"") -> str:
        """Run a command as root and return its output. Raises `HostError`."""
        result = feed(self.as_root(words), [stdin] if isinstance(stdin, bytes) else stdin)
        name, output = self.target.name, result.stderr.decode(errors="replace").strip()
        if result.returncode == SSH_FAILED:
            raise connection_error(self.target, output)
        if result.returncode != 0:
            raise command_error(name, result.returncode, output)
        return result.stdout.decode(errors="replace")

    def script(self, text: str, *words: object) -> str:
        """Run a shell script as root, with `words` as its arguments. The script may contain secrets."""
        # The braces make the shell read the whole script first, so a broken connection cannot run a part of it.
        return self.run("sh", "-s", "--", *words, stdin=f"{{\n{text}\n}} </dev/null\n".encode())


def feed(command: Sequence[str], pieces: Iterable[bytes]) -> subprocess.CompletedProcess[bytes]:
    """Run a command with `pieces` as its standard input. The command may end before it has read all pieces."""
    with tempfile.TemporaryFile() as stdout, tempfile.TemporaryFile() as stderr:
        process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=stdout, stderr=stderr, start_new_session=True)
        try:
            assert process.stdin  # noqa: S101 - for the type checker
            with suppress(BrokenPipeError), process.stdin:
                process.stdin.writelines(pieces)
            process.wait()
        finally:
            process.kill()
            process.wait()
        stdout.seek(0)
        stderr.seek(0)
        return subprocess.CompletedProcess(command, process.returncode, stdout.read(), stderr.read())


def start(command: Sequence[str], stderr: IO[bytes]) -> subprocess.Popen[bytes]:
    # Without a terminal, ssh cannot prompt, and Ctrl-C reaches only the caller.
    return subprocess.Popen(
        command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=stderr, start_new_session=True
    )


def await_line(process: subprocess.Popen[bytes], line: str, seconds: float) -> bool:
    """Skip a process's output up to `line`. Return False if the process ends or times out first."""
    timer = threading.Timer(seconds, process.kill)
    timer.start()
    try:
        return any(text.strip() == line.encode() for text in process.stdout or ())
    finally:
        timer.cancel()


def stop(process: subprocess.Popen[bytes]) -> None:
    process.kill()
    process.communicate()
