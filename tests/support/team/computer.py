"""One computer of a team, with its own home, project path, temporary directory and environment."""

import os
import shutil
import subprocess
import sys
import sysconfig
import time
from pathlib import Path

LOOPBACK_ONLY = """\
import socket, sys

def refuse_other_hosts(event, arguments):
    if event == "socket.getaddrinfo" and arguments[0] not in ("127.0.0.1", "localhost", None):
        raise socket.gaierror(socket.EAI_NONAME, f"this computer has no route to {arguments[0]}")

sys.addaudithook(refuse_other_hosts)
"""
"""A sitecustomize.py that keeps Python from contacting the addresses that the emulator invents."""


class Computer:
    """Runs shell commands without a terminal. It inherits no environment variable, and has only bash and Python."""

    def __init__(self, root, variables, *, umask):
        self.root, self.name, self.umask = root, root.name, umask
        self.home, self.temporary, self.programs = root / "home", root / "tmp", root / "bin"
        self.project = self.home / f"clusters-of-{self.name}"
        for folder in (self.home, self.temporary, self.programs, root / "site"):
            folder.mkdir(parents=True)
        (root / "site/sitecustomize.py").write_text(LOOPBACK_ONLY)
        self.install("bash", shutil.which("bash"))
        self.install("python", Path(sys.executable).resolve())
        self.environment = {
            "HOME": str(self.home),
            "USER": self.name,
            "TMPDIR": str(self.temporary),
            "PATH": str(self.programs),
            # pip then finds kube-ha's dependencies installed, which saves minutes on each computer.
            "PYTHONPATH": os.pathsep.join([str(root / "site"), sysconfig.get_path("purelib")]),
            **variables,
        }

    def install(self, name, program):
        (self.programs / name).symlink_to(program)

    def run(self, script, *, status=0, variables=None):
        """Run a script in the project as GitHub Actions does, check its exit status, and return the result."""
        started = time.monotonic()
        result = subprocess.run(
            [self.programs / "bash", "-e", "-c", script],
            cwd=self.project,
            env={**self.environment, **(variables or {})},
            umask=self.umask,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            check=False,
        )
        print(f"{self.name}: {script.strip()} ({time.monotonic() - started:.0f} s)")
        assert result.returncode == status, f"{self.name}: {script}\n{result.stdout[-6000:]}\n{result.stderr[-6000:]}"
        return result

    def git(self, *arguments):
        identity = ("-c", f"user.name={self.name}", "-c", f"user.email={self.name}@example.com")
        env = {"HOME": str(self.home), "PATH": os.environ["PATH"]}
        subprocess.run(["git", *identity, *arguments], cwd=self.project, env=env, check=True, capture_output=True)

    def clone(self, repository):
        self.project.mkdir()
        self.git("clone", str(repository), ".")

    def push(self):
        self.git("add", "--all")
        self.git("commit", "--message", f"Changes from {self.name}")
        self.git("push", "origin", "HEAD")
