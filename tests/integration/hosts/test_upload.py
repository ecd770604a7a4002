"""The upload of a release, to a host whose commands run in a folder of this machine."""

import hashlib
import io
import os
import sys
import tarfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from kube_ha.hosts import compression, install, receiver, ssh
from kube_ha.hosts.ssh import HostError, Ssh, Target
from kube_ha.node.hosts import layout

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="hosts run Linux")

PROGRAM = hashlib.shake_128().digest(4096) * 5000
"""A file of more than one block."""


class LocalHost(Ssh):
    def __init__(self):
        self.target = Target(name="a", destination="a")

    def as_root(self, words):
        return [str(word) for word in words]


def userland(python=sys.executable):
    script, archive = f'#!/bin/sh\nexec {python} "$@"\n'.encode(), io.BytesIO()
    with tarfile.open(fileobj=archive, mode="w") as tar:
        member = tarfile.TarInfo("bin/python3")
        member.size, member.mode = len(script), 0o755
        tar.addfile(member, io.BytesIO(script))
    return archive.getvalue()


class Upload:
    def __init__(self, folder):
        self.folder, self.files, self.checksums, self.sent = folder, {}, {}, 0
        for name, content in {"userland": userland(), "empty": b"", "kubelet": PROGRAM, "last": b"last"}.items():
            self.add(name, content)

    def add(self, name, content):
        self.files.pop(self.checksums.get(name), None)
        self.checksums[name] = hashlib.sha256(content).hexdigest()
        self.files[self.checksums[name]] = self.folder / name
        (self.folder / name).write_bytes(content)

    def run(self, progress=lambda text: None):
        missing = {checksum: file for checksum, file in self.files.items() if not (layout.FILES / checksum).exists()}
        install.upload(LocalHost(), missing, self.checksums["userland"], progress)

    def stored(self):
        """Return the names of the host's files, all of which must be complete."""
        for file in layout.FILES.iterdir():
            assert file.read_bytes() == self.files[file.name].read_bytes()
        return {self.files[file.name].name for file in layout.FILES.iterdir()}


@pytest.fixture
def upload(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    for name in ("FILES", "UNPACKED"):
        (tmp_path / name).mkdir()
        monkeypatch.setattr(layout, name, tmp_path / name)
    result, feed = Upload(tmp_path), ssh.feed

    def counted(pieces):
        for piece in pieces:
            result.sent += len(piece)
            yield piece

    monkeypatch.setattr(ssh, "feed", lambda command, pieces: feed(command, counted(pieces)))
    return result


@pytest.mark.parametrize("has_zstd", [True, False])
def test_files_travel_compressed_and_are_stored_under_the_sha256_of_their_content(upload, monkeypatch, has_zstd):
    if not has_zstd:
        monkeypatch.setattr(receiver, "zstd", lambda: None)
    upload.run()
    assert upload.stored() == {"userland", "empty", "kubelet", "last"}
    assert upload.sent < len(PROGRAM) / 20
    block = (compression.folder() / f"{upload.checksums['kubelet']}.blocks").read_bytes()[receiver.LENGTH_BYTES :]
    assert block.startswith(receiver.ZSTD_MAGIC) == has_zstd


def test_a_file_is_compressed_once_for_all_hosts(upload):
    calls = []

    def encode(pieces):
        calls.append(1)
        return compression.blocks(pieces)

    arguments = (upload.folder / "kubelet", upload.checksums["kubelet"], encode)
    with ThreadPoolExecutor(3) as pool:
        assert len(set(pool.map(lambda _: compression.compress(*arguments), range(3)))) == 1
    assert calls == [1]


def test_unused_compressed_files_are_deleted(upload):
    old, used = (
        compression.compress(upload.folder / name, upload.checksums[name], compression.blocks)
        for name in ("empty", "last")
    )
    for file in (old, used):
        os.utime(file, (0, 0))
    for name in ("last", "kubelet"):
        compression.compress(upload.folder / name, upload.checksums[name], compression.blocks)
    assert (old.exists(), used.exists()) == (False, True)


def test_a_damaged_file_on_the_workstation_is_not_sent(upload):
    (upload.folder / "kubelet").write_bytes(b"other")
    with pytest.raises(HostError, match="kubelet on this workstation is damaged"):
        upload.run()
    assert not (layout.FILES / upload.checksums["kubelet"]).exists()
    assert not list(compression.folder().glob(f"{upload.checksums['kubelet']}*"))


@pytest.mark.parametrize(("name", "encode"), [("userland", compression.gzip), ("kubelet", compression.blocks)])
@pytest.mark.parametrize("damage", ["cut", "empty", "garbage", "other content"])
def test_the_host_rejects_a_damaged_file_and_the_next_upload_repairs_it(upload, name, encode, damage):
    cached = compression.compress(upload.folder / name, upload.checksums[name], encode)
    good = cached.read_bytes()
    damaged = {
        "cut": good[:60],
        "empty": b"",
        "garbage": good[:20] + bytes(99),
        "other content": b"".join(encode([b"x"])),
    }
    cached.write_bytes(damaged[damage])
    with pytest.raises(HostError, match=f"a: {name} arrived incomplete or with another SHA-256"):
        upload.run()
    assert upload.stored() == ({"userland", "empty"} if name == "kubelet" else set())
    upload.run()
    assert len(upload.stored()) == 4


@pytest.mark.parametrize("name", ["userland", "kubelet"])
def test_a_full_disk_is_named(upload, name):
    (layout.FILES / f"{upload.checksums[name]}.part").symlink_to("/dev/full")
    with pytest.raises(HostError, match=r"a: .*No space left on device"):
        upload.run()
    assert name not in upload.stored()


def test_a_cancelled_upload_resumes(upload):
    def cancel(text):
        if "80 %" in text:
            raise HostError("cancelled")

    with pytest.raises(HostError, match="cancelled"):
        upload.run(cancel)
    assert not (layout.FILES / upload.checksums["last"]).exists()
    upload.run()
    assert len(upload.stored()) == 4


def test_a_host_that_cannot_run_the_uploaded_python_says_why(upload):
    upload.add("userland", userland(Path("/absent")))
    with pytest.raises(HostError, match=r"a: kube-ha's programs do not start on this host: .*/absent"):
        upload.run()
