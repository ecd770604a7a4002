"""What machines of a cloud fetch is got once, whatever the desk is, and then not even read."""

from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from unittest import mock

import pytest

from kube_ha.components.aws.self_managed import user_data
from kube_ha.control_plane import downloads
from kube_ha.node.kubernetes import autoscaler, ebs
from kube_ha.offline.images import cloud_controller, container_images, plain_images
from kube_ha.releases import NEWEST, NEWEST_ETCD, RELEASES, Release
from kube_ha.toolchain import cloud_artifacts, cloud_images, versions
from kube_ha.toolchain.fetcher import Fetcher
from kube_ha.toolchain.image import catalogue
from kube_ha.toolchain.install import Installer
from kube_ha.toolchain.install_method import InstallMethodError
from kube_ha.toolchain.platforms import Platform, host_platform
from kube_ha.toolchain.registry import Registry
from kube_ha.toolchain.substitutes import Substitutes
from kube_ha.toolchain.tool import Tool
from tests.support.toolchain.cloud_artifacts import got

__all__ = ["got"]

OTHER = "arm64" if host_platform().architecture == "amd64" else "amd64"


def online() -> Installer:
    return Installer(fetcher=mock.Mock(spec=Fetcher))


def test_the_second_time_nothing_is_got_or_read(got: Callable[[], int]) -> None:
    first = cloud_artifacts.provide("aws", "amd64")
    with mock.patch.object(catalogue, "sha256", side_effect=AssertionError("a gigabyte is read in every run")):
        assert cloud_artifacts.provide("aws", "amd64") == first
    assert got() == 1


def test_each_architecture_has_its_own(got: Callable[[], int]) -> None:
    assert cloud_artifacts.provide("aws", "amd64") != cloud_artifacts.provide("aws", "arm64")
    assert got() == 2


def test_a_file_that_is_gone_or_changed_is_got_again(got: Callable[[], int]) -> None:
    (made,) = cloud_artifacts.provide("aws", "amd64")
    made.source.write_text("changed")
    cloud_artifacts.provide("aws", "amd64")
    made.source.unlink()
    cloud_artifacts.provide("aws", "amd64")
    assert got() == 3


def test_a_new_version_is_got(got: Callable[[], int]) -> None:
    cloud_artifacts.provide("aws", "amd64")
    with mock.patch.dict(cloud_images.DIGESTS, {"registry.k8s.io/pause:3.11": "0" * 64}):
        cloud_artifacts.provide("aws", "amd64")
    assert got() == 2


@pytest.mark.parametrize("release", RELEASES, ids=lambda release: release.kubernetes)
def test_every_image_that_is_made_here_has_an_official_one_of_its_version(release: Release) -> None:
    asked = {reference.rpartition("/")[2] for reference in cloud_images.release_images(release)}
    assert asked == {
        *(f"{name}:v{release.kubernetes}" for name in (*container_images.CONTROL_PLANE, "kube-proxy")),
        f"coredns:v{release.coredns}",
        f"pause:{container_images.PAUSE}",
        *(reference.rpartition("/")[2] for reference in (*container_images.ADD_ONS, autoscaler.IMAGE)),
        f"cloud-controller-manager:v{release.aws_cloud_controller_manager}",
    }


def test_the_images_of_add_ons_are_pulled_from_their_registries_for_the_machines_architecture() -> None:
    def pull(registry: Registry, reference: str, digest: str, architecture: str, archive: Path) -> None:
        archive.write_text(f"{registry.address} {digest} {architecture}")

    with mock.patch.object(Registry, "pull", pull):
        pulled = {one.name: one.source.read_text() for one in cloud_images.build(OTHER, online())}
    digest = cloud_images.DIGESTS.get(autoscaler.IMAGE)
    assert pulled["image-cluster-autoscaler"] == f"https://registry.k8s.io sha256:{digest} {OTHER}"
    for name, reference in {"aws-ebs-csi-driver": ebs.DRIVER_IMAGE, **ebs.SIDECARS}.items():
        assert pulled[f"image-{name}"] == f"https://public.ecr.aws {reference.rpartition(':')[2]} {OTHER}"


def test_without_a_registry_the_images_of_add_ons_are_left_out_and_not_built(monkeypatch) -> None:
    monkeypatch.setenv("KUBE_HA_OFFLINE", "1")
    with mock.patch.object(plain_images, "build", return_value={}) as build:
        assert cloud_images.build(OTHER, Installer()) == []
    assert not {autoscaler.IMAGE, ebs.DRIVER_IMAGE} & set(build.call_args.args[0])


@pytest.mark.parametrize("image", ["kube-apiserver", "aws-ebs-csi-driver"])
def test_a_failed_pull_stops_the_run_even_where_substitutes_are_allowed(image) -> None:
    def pull(registry: Registry, reference: str, digest: str, architecture: str, archive: Path) -> None:
        if image in reference:
            raise InstallMethodError("answered 503")
        archive.touch()

    with mock.patch.object(Registry, "pull", pull), pytest.raises(InstallMethodError, match="answered 503"):
        cloud_images.build(OTHER, online())


def test_a_cloud_stack_gets_no_home_made_image(monkeypatch) -> None:
    monkeypatch.setenv("KUBE_HA_OFFLINE", "1")
    strict = Installer(substitutes=Substitutes(allowed=False))
    with pytest.raises(InstallMethodError, match=r"cannot download the control plane's images.*allowSubstitutes"):
        cloud_images.build(OTHER, strict)
    with pytest.raises(InstallMethodError, match=r"cannot download the image .*cloud-controller-manager"):
        cloud_controller.build("aws", OTHER, strict)


def test_machines_of_another_kind_get_binaries_of_their_own_and_the_desk_keeps_its(cache_root: Path) -> None:
    tried: list[str] = []

    class Fake(Installer):
        def obtain(self, way: object, tool: Tool, into: Path, go: Path | None) -> str:
            tried.append(str(tool.target))
            (into / "etcd").write_text(str(tool.target))
            return "made"

    etcd = versions.tool("etcd")
    machines = replace(etcd, machines=Platform("linux", OTHER))
    Fake(fetcher=mock.Mock(spec=Fetcher)).install(machines)
    assert tried == [f"linux-{OTHER}"]
    assert not (cache_root / etcd.links).exists(), "what this desk cannot run must not be on its PATH"


def test_what_can_be_had_in_no_way_is_said_with_every_way(capsys: pytest.CaptureFixture[str]) -> None:
    with mock.patch.object(
        cloud_artifacts, "fetch_all", side_effect=InstallMethodError("runc 1.5.2: no way to get it worked")
    ):
        assert cloud_artifacts.main(["aws", "--architecture", "arm64"]) == 1
    assert "runc 1.5.2: no way" in capsys.readouterr().err


def test_a_preview_downloads_nothing_and_takes_checksums_from_the_last_update_on_aws(got, monkeypatch):
    monkeypatch.setattr(downloads, "needs_files", lambda: False)
    versions = (NEWEST.kubernetes, NEWEST_ETCD, "amd64")
    first = user_data.provisions(*versions)
    saved = {fingerprint: dict.fromkeys(files, "a" * 64) for fingerprint, files in first.checksums.items()}

    assert f"artifacts/{'0' * 64}/kubelet" in first.uploads
    assert f"artifacts/{'a' * 64}/kubelet" in user_data.provisions(*versions, checksums=saved).uploads
    other = user_data.provisions(RELEASES[-1].kubernetes, NEWEST_ETCD, "amd64", checksums=saved)
    assert f"artifacts/{'0' * 64}/kubelet" in other.uploads
    assert got() == 0
