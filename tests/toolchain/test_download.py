"""Downloads are checked, and a host that does not answer is asked once."""

import hashlib
import io
import socket
import tarfile
import urllib.request
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import BinaryIO

import pytest

from kube_ha.toolchain import checksums, download
from kube_ha.toolchain.tool import Download, Match, Tool
from kube_ha.toolchain.way_error import WayError

URL = "https://example.org/1.0.0/t.tar.gz"
WAY = Download(url="https://example.org/{version}/t.tar.gz", members=("*/t",), strip=1)
TOOL = Tool(name="t", version="1.0.0", binaries={"t": "t"}, match=Match.EXACT, ways=(WAY,))


class Site(download.Fetcher):
    """Release sites and mirrors in memory."""

    def __init__(self, files: dict[str, bytes]) -> None:
        super().__init__()
        self.files = files

    def open(self, url: str, headers: Mapping[str, str] | None = None) -> BinaryIO:
        if url not in self.files:
            raise WayError(f"{url} answered 404 Not Found")
        return io.BytesIO(self.files[url])


def archive(*members: tuple[str, bytes]) -> bytes:
    buffer = io.BytesIO()
    with tarfile.open(fileobj=buffer, mode="w:gz") as tar:
        for name, content in members:
            info = tarfile.TarInfo(name)
            info.size, info.mode = len(content), 0o644
            tar.addfile(info, io.BytesIO(content))
    return buffer.getvalue()


@pytest.fixture
def site(monkeypatch: pytest.MonkeyPatch) -> Callable[..., Site]:
    """A site with one file, whose sha256 is pinned, or another one."""

    def made(content: bytes, digest: str | None = None) -> Site:
        monkeypatch.setitem(checksums.PINNED, URL, digest or hashlib.sha256(content).hexdigest())
        return Site({URL: content})

    return made


def test_what_matches_the_pinned_checksum_is_unpacked_and_executable(tmp_path: Path, site: Callable[..., Site]) -> None:
    content = archive(("t-1.0.0/t", b"program"), ("t-1.0.0/README", b"text"))
    assert "example.org" in download.obtain(WAY, TOOL, tmp_path, site(content))
    assert (tmp_path / "t").read_bytes() == b"program"
    assert (tmp_path / "t").stat().st_mode & 0o111
    assert [path.name for path in tmp_path.iterdir()] == ["t"]


def test_a_wrong_checksum_is_refused_before_anything_is_unpacked(tmp_path: Path, site: Callable[..., Site]) -> None:
    with pytest.raises(WayError, match=r"refused: its sha256 is [0-9a-f]{64}, and 0{64} is pinned"):
        download.obtain(WAY, TOOL, tmp_path, site(archive(("t-1.0.0/t", b"evil")), "0" * 64))
    assert not (tmp_path / "t").exists()


def test_what_nobody_pinned_is_not_even_fetched(tmp_path: Path) -> None:
    with pytest.raises(WayError, match=r"toolchain/checksums\.py has no sha256 of https://example\.org/1\.0\.0/t"):
        download.obtain(WAY, TOOL, tmp_path, Site({}))


def test_an_archive_cannot_write_outside_its_folder(tmp_path: Path, site: Callable[..., Site]) -> None:
    (tmp_path / "in").mkdir()
    with pytest.raises(WayError, match="unsafe path"):
        download.obtain(WAY, TOOL, tmp_path / "in", site(archive(("a/../../t", b"evil"))))


def test_a_host_that_cannot_be_reached_is_asked_once_in_a_run(monkeypatch: pytest.MonkeyPatch) -> None:
    asked: list[str] = []

    def refuse(address: tuple[str, int], timeout: float) -> socket.socket:
        asked.append(address[0])
        assert timeout <= 5
        raise TimeoutError("timed out")

    monkeypatch.setattr(socket, "create_connection", refuse)
    monkeypatch.setattr(urllib.request, "getproxies", dict)
    fetcher = download.Fetcher()
    for _ in range(3):
        with pytest.raises(WayError, match=r"example\.org is unreachable: timed out"):
            fetcher.read("https://example.org/file")
    assert asked == ["example.org"]


class Response(io.BytesIO):
    """An answer that says how long it is."""

    headers: Mapping[str, str]


class Halves(Site):
    """A site whose first transfers end early."""

    def __init__(self, content: bytes, broken: int) -> None:
        super().__init__({})
        self.content, self.broken = content, broken

    def open(self, url: str, headers: Mapping[str, str] | None = None) -> BinaryIO:
        self.broken -= 1
        response = Response(self.content[: 3 if self.broken >= 0 else None])
        response.headers = {"Content-Length": str(len(self.content))}
        return response


def test_a_transfer_that_breaks_off_is_begun_again_but_not_for_ever(tmp_path: Path) -> None:
    digest = hashlib.sha256(b"content").hexdigest()
    assert Halves(b"content", broken=2).save("https://example.org/f", tmp_path / "f") == digest
    with pytest.raises(WayError, match="broke off at 3 of 7 bytes"):
        Halves(b"content", broken=3).save("https://example.org/f", tmp_path / "f")
