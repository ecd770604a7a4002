"""The AWS SSM agent is installed only if its signature is valid, and a failure does not block the node."""

import base64
import os
import shutil
import subprocess
import sys
import threading
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, nullcontext
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import pytest

from kube_ha.node.agent.steps import steps_of
from kube_ha.node.base.background import Background
from kube_ha.node.base.machine import Role
from kube_ha.node.base.step import Context, StepError
from kube_ha.node.boot import session_manager, session_manager_package, signed_package
from kube_ha.node.boot.session_manager import SessionManager, ensure_running
from kube_ha.node.boot.session_manager_key import FINGERPRINT, KEY
from kube_ha.node.boot.signed_package import PackageError
from tests.support.agent.fixtures import idle_member
from tests.support.agent.servers import Quiet, serving

CONTROL = (
    f"Package: amazon-ssm-agent\nVersion: {session_manager.VERSION}\nArchitecture: all\nMaintainer: t\nDescription: t\n"
)
PROGRAMS = (
    "curl",
    "diff",
    "dpkg",
    "dpkg-deb",
    "dpkg-split",
    "ldconfig",
    "mktemp",
    "rm",
    "sh",
    "start-stop-daemon",
    "tar",
)


class Files(Quiet, SimpleHTTPRequestHandler):
    """Request handler that serves a directory."""


class Bucket:
    """A package and its signature, made with a test key and served at `source`."""

    def __init__(self, folder: Path, port: int) -> None:
        self.folder, self.source = folder, f"http://127.0.0.1:{port}/{{package}}.deb"
        self.package = folder / "amazon-ssm-agent.deb"
        self.home = folder / "keys"
        self.home.mkdir(mode=0o700)
        content = folder / "content"
        (content / "DEBIAN").mkdir(parents=True)
        (content / "DEBIAN/control").write_text(CONTROL)
        (content / "usr/bin").mkdir(parents=True)
        (content / "usr/bin/amazon-ssm-agent").write_text("#!/bin/sh\n")
        run("dpkg-deb", "--build", str(content), str(self.package))
        self.gpg("--quick-generate-key", "test", "rsa2048", "sign", "1d")
        self.gpg("--detach-sign", "--output", f"{self.package}.sig", str(self.package))
        self.key = base64.b64encode(self.gpg("--export")).decode()

    def gpg(self, *arguments: str) -> bytes:
        return run("gpg", "--batch", "--passphrase=", "--pinentry-mode=loopback", f"--homedir={self.home}", *arguments)


def run(*command: str) -> bytes:
    return subprocess.run(command, check=True, capture_output=True).stdout


@pytest.fixture(scope="module")
def bucket(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Bucket]:
    folder = tmp_path_factory.mktemp("bucket")
    with ExitStack() as stack:
        server = serving(ThreadingHTTPServer(("127.0.0.1", 0), partial(Files, directory=str(folder))), stack)
        yield (result := Bucket(folder, server.server_port))
    run("gpgconf", f"--homedir={result.home}", "--kill", "all")


@pytest.fixture
def master(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Context:
    """A control plane node with an empty root file system for dpkg to install into."""
    if os.geteuid() != 0:
        pytest.skip("dpkg needs root")
    context = idle_member(tmp_path)
    context.machine = context.machine.model_copy(update={"cloud": "aws", "role": Role.MASTER, "zone": "eu-west-1a"})
    for folder in ("info", "updates", "triggers"):
        (tmp_path / "var/lib/dpkg" / folder).mkdir(parents=True)
    (tmp_path / "var/lib/dpkg/status").touch()
    monkeypatch.setattr(context.services, "start", lambda unit, wait: (tmp_path / "started").write_text(unit))
    # Debian 13's image has no gpgv.
    (tmp_path / "bin").mkdir()
    for name in PROGRAMS:
        (tmp_path / "bin" / name).symlink_to(shutil.which(name, path=f"{os.defpath}:/usr/sbin:/sbin"))
    (tmp_path / "bin/python3").symlink_to(sys.executable)
    monkeypatch.setenv("PATH", str(tmp_path / "bin"))
    return context


@contextmanager
def dpkg_lock(root: Path) -> Iterator[subprocess.Popen]:
    """Hold dpkg's lock in another process, as apt does, until that process's standard input is closed."""
    script = "import fcntl, sys; fcntl.lockf(lock := open(sys.argv[1], 'w'), fcntl.LOCK_EX); print(); sys.stdin.read()"
    command = [sys.executable, "-uc", script, root / "var/lib/dpkg/lock-frontend"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as holder:
        holder.stdout.readline()
        yield holder


def test_signed_package_is_installed_and_started(master: Context, bucket: Bucket) -> None:
    ensure_running(master, bucket.source, bucket.key)
    root = master.paths.root
    assert (root / "usr/bin/amazon-ssm-agent").is_file()
    assert (root / "started").read_text() == session_manager.UNIT


def test_package_not_signed_by_aws_is_not_installed(master: Context, bucket: Bucket) -> None:
    with pytest.raises(StepError, match=r"amazon-ssm-agent\.deb is not signed by AWS: .*does not match"):
        ensure_running(master, bucket.source)
    assert not (master.paths.root / "usr").exists()


def test_tampered_package_is_not_installed(master: Context, bucket: Bucket) -> None:
    content = bucket.package.read_bytes()
    bucket.package.write_bytes(content[:-1] + b"x")
    try:
        with pytest.raises(StepError, match="does not match the package"):
            ensure_running(master, bucket.source, bucket.key)
    finally:
        bucket.package.write_bytes(content)
    assert not (master.paths.root / "usr").exists()


def test_installation_waits_for_the_lock_of_dpkg(master: Context, bucket: Bucket) -> None:
    root = master.paths.root
    with dpkg_lock(root) as holder:
        with pytest.raises(signed_package.PackageError, match=r"another process has held .*lock-frontend"):
            signed_package.install(bucket.package, root, lock_seconds=0.3)
        assert not (root / "usr").exists()
        threading.Timer(1, holder.stdin.close).start()
        ensure_running(master, bucket.source, bucket.key)
    assert (root / "usr/bin/amazon-ssm-agent").is_file()


@pytest.mark.parametrize("armor", ["--armor", "--no-armor"])
@pytest.mark.parametrize("digest", ["SHA1", "SHA256", "SHA384", "SHA512"])
def test_signatures_of_gnupg_are_accepted(bucket: Bucket, tmp_path: Path, digest: str, armor: str) -> None:
    signature = tmp_path / "sig"
    bucket.gpg(armor, f"--digest-algo={digest}", "--detach-sign", f"--output={signature}", str(bucket.package))
    signed_package.verify(bucket.package, signature, bucket.key)


def test_no_changed_or_truncated_signature_is_accepted(bucket: Bucket, tmp_path: Path) -> None:
    original, signature = Path(f"{bucket.package}.sig").read_bytes(), tmp_path / "sig"
    ((_, body),) = signed_package.packets(original)
    hashed_end = len(original) - len(body) + 6 + int.from_bytes(body[4:6])
    # The bytes between the hashed fields and the RSA value are only hints.
    signed_positions = [*range(len(original) - len(body), hashed_end), *range(len(original) - 255, len(original))]
    changed = [original[:at] + bytes([original[at] ^ 1]) + original[at + 1 :] for at in signed_positions]
    for content in (*changed, *(original[:end] for end in range(len(original))), b"<Error>AccessDenied</Error>"):
        signature.write_bytes(content)
        with pytest.raises(signed_package.PackageError):
            signed_package.verify(bucket.package, signature, bucket.key)


def test_self_signature_of_the_key_of_aws_is_verified() -> None:
    """This is a real signature by AWS's signing software."""
    key, user, signature = (body for _, body in signed_package.packets(base64.b64decode(KEY)))
    content = b"\x99" + len(key).to_bytes(2) + key + b"\xb4" + len(user).to_bytes(4) + user
    assert signed_package.is_signed(content, signature, key, kind=0x13)
    assert not signed_package.is_signed(content, signature, key), "a certification does not sign a document"


def test_failed_download_causes_only_a_one_line_warning(master: Context) -> None:
    unreachable = "http://127.0.0.1:1/{package}.deb"
    assert not Background(master, SessionManager.name, lambda: ensure_running(master, unreachable), 1).once()
    assert master.warnings == {
        "session-manager": "session-manager: http://127.0.0.1:1/amazon-ssm-agent.deb: Connection refused"
    }


def test_signing_key_has_the_fingerprint_that_aws_publishes(tmp_path: Path) -> None:
    (tmp_path / "key").write_bytes(base64.b64decode(KEY))
    home = f"--homedir={tmp_path}"
    shown = run("gpg", "--batch", home, "--with-colons", "--show-keys", str(tmp_path / "key")).decode()
    assert f"fpr:::::::::{FINGERPRINT}:" in shown


def test_step_applies_to_control_plane_nodes_and_etcd_machines_on_aws(master: Context) -> None:
    assert steps_of(master.machine)[0].name == SessionManager.name, "no other step may delay the shell"
    assert not SessionManager().applies(master.machine.model_copy(update={"cloud": "local"}))
    assert SessionManager().applies(master.machine.model_copy(update={"role": Role.MEMBER}))


@pytest.mark.parametrize("trusted", [True, False])
def test_a_worker_installs_only_a_signed_package(master: Context, bucket: Bucket, trusted: bool) -> None:
    root = master.paths.root
    with dpkg_lock(root) as holder, nullcontext() if trusted else pytest.raises(PackageError, match="not signed"):
        threading.Timer(1 if trusted else 0, holder.stdin.close).start()
        session_manager_package.install("eu-west-1", root, bucket.source, bucket.key if trusted else KEY)
    assert (root / "usr/bin/amazon-ssm-agent").exists() is trusted
