"""Debian's packages come by their sha256, from whichever mirror has them, on any desk."""

import hashlib
import re
import tarfile
from pathlib import Path

import pytest
from hypothesis import example, given
from hypothesis import strategies as st

from kube_ha.toolchain import deb, debian_lock, debian_packages
from kube_ha.toolchain.install_method import InstallMethodError
from tests.support.toolchain.debian_packages import entry, package
from tests.unit.toolchain.test_download import Site

HERE, OFFICIAL, EVER = "http://own.example/{archive}", "https://now.example/{archive}", "https://ever.example/{date}"
MIRRORS = (HERE, OFFICIAL, EVER)


def test_mirrors_are_asked_in_order_and_one_with_other_content_stops_the_run(tmp_path: Path) -> None:
    right, mirrors = package("t"), Site({})
    with pytest.raises(
        InstallMethodError, match=r"t_1_all\.deb: http://own.*404.*; https://now.*404.*; https://ever.*404"
    ):
        debian_packages.download([entry(right)], tmp_path, MIRRORS, "2026", mirrors)
    mirrors.files["https://ever.example/2026/pool/main/t/t_1_all.deb"] = right
    (found,) = debian_packages.download([entry(right)], tmp_path, MIRRORS, "2026", mirrors)
    assert found.read_bytes() == right
    mirrors.files["http://own.example/debian/pool/main/t/t_1_all.deb"] = b"changed"
    with pytest.raises(InstallMethodError, match=r"http://own.*sha256 is"):
        debian_packages.download([entry(right)], tmp_path, MIRRORS, "2026", mirrors)


def test_security_fixes_come_from_their_own_archive(tmp_path: Path) -> None:
    path = "pool/updates/main/t/t_1_all.deb"
    mirrors = Site({f"http://own.example/debian-security/{path}": package("t")})
    assert debian_packages.download([entry(package("t"), path)], tmp_path, MIRRORS, "2026", mirrors)


def test_the_archive_is_a_repository_without_what_every_debian_has(tmp_path: Path) -> None:
    for name, priority in (("haproxy", "optional"), ("dpkg", "required")):
        (tmp_path / f"{name}_1_all.deb").write_bytes(package(name, priority))
    debian_packages.write(sorted(tmp_path.glob("*.deb")), tmp_path / "packages.tar")
    with tarfile.open(tmp_path / "packages.tar") as archive:
        content = {name: opened.read() for name in archive.getnames() if (opened := archive.extractfile(name))}
    assert list(content) == ["haproxy_1_all.deb", "Packages", "wanted"]
    index = content["Packages"].decode()
    assert "Package: haproxy\n" in index
    assert f"SHA256: {hashlib.sha256(content['haproxy_1_all.deb']).hexdigest()}" in index


def test_a_package_is_unpacked_without_dpkg_as_a_merged_usr_has_it(tmp_path: Path) -> None:
    (tmp_path / "t.deb").write_bytes(package("t"))
    deb.unpack(tmp_path / "t.deb", tmp_path / "root")
    assert (tmp_path / "root/usr/bin/link").read_bytes() == b"program"
    assert (tmp_path / "root/usr/bin/tool").stat().st_mode & 0o111


def test_what_is_no_package_is_said_so(tmp_path: Path) -> None:
    (tmp_path / "t.deb").write_bytes(b"<html>sign in to this network</html>")
    with pytest.raises(InstallMethodError, match=r"t\.deb is no Debian package"):
        deb.control_fields(tmp_path / "t.deb")


@pytest.mark.parametrize("architecture", ["amd64", "arm64"])
def test_the_lock_has_every_package_that_is_asked_for_with_its_checksum(architecture: str) -> None:
    assert re.fullmatch(r"\d{8}T\d{6}Z", debian_lock.date(architecture))
    for purpose, names in debian_lock.PURPOSES.items():
        locked = debian_lock.locked(architecture, purpose)
        assert set(names) <= {one.fields["Package"] for one in locked}
        for one in locked:
            assert one.fields["Architecture"] in (architecture, "all")
            assert re.fullmatch("[0-9a-f]{64}", one.fields["SHA256"])


def test_both_architectures_get_the_same_versions() -> None:
    versions = [
        {(one.fields["Package"], one.fields["Version"]) for one in debian_lock.locked(architecture, "machines")}
        for architecture in ("amd64", "arm64")
    ]
    assert versions[0] == versions[1]


@given(cut=st.integers(0, 400), rest=st.binary(max_size=70))
@example(cut=len(deb.MAGIC), rest=b"x" * deb.HEADER)
def test_a_damaged_package_is_read_or_named(cut: int, rest: bytes, tmp_path_factory: pytest.TempPathFactory) -> None:
    file = tmp_path_factory.getbasetemp() / "damaged.deb"
    file.write_bytes(package("tool")[:cut] + rest)
    try:
        said = deb.control_fields(file)
    except InstallMethodError as error:
        said = str(error)
    assert "Package: tool" in said or said.startswith("damaged.deb")
