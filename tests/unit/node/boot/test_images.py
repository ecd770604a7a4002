"""While machines have different versions, each runs the add-ons with the images that it has."""

from types import SimpleNamespace

import pytest

from kube_ha.node.boot.images import other_versions
from kube_ha.node.workers import service

PROXY, DNS = "registry.k8s.io/kube-proxy", "registry.k8s.io/coredns/coredns"


def test_missing_image_is_substituted_by_another_version() -> None:
    present = {f"{PROXY}:v1.37.2", f"{DNS}:v1.14.6", f"{PROXY}@sha256:00"}
    assert other_versions([f"{PROXY}:v1.36.4", f"{DNS}:v1.14.6"], present) == {f"{PROXY}:v1.36.4": f"{PROXY}:v1.37.2"}


def test_image_from_another_repository_is_never_substituted() -> None:
    assert other_versions(["registry.k8s.io/kube-proxy-of-mine:v1"], {f"{PROXY}:v1.37.2"}) == {}


@pytest.mark.parametrize(
    ("pod", "has_started", "reason", "image", "is_tagged"),
    [
        ("kube-proxy-abc", False, "ImagePullBackOff", f"{PROXY}:v1.37.3", True),
        ("kube-proxy-abc", False, "ContainerCreating", f"{PROXY}:v1.37.3", False),
        ("kube-proxy-abc", False, "ErrImagePull", "example.com/kube-proxy:v1.37.3", False),
        ("kube-proxy-abc", True, "ErrImagePull", f"{PROXY}:v1.37.3", False),
        ("other-abc", False, "ErrImagePull", f"{PROXY}:v1.37.3", False),
    ],
)
def test_a_worker_substitutes_only_a_system_image_whose_pull_failed(  # noqa: PLR0917
    tmp_path, monkeypatch, pod, has_started, reason, image, is_tagged
):
    (tmp_path / f"var/log/pods/kube-system_{pod}_uid" / ("container" * has_started)).mkdir(parents=True)
    status, commands = {"containerStatuses": [{"image": image, "state": {"waiting": {"reason": reason}}}]}, []

    def run(*command):
        commands.append(command[3:])
        return SimpleNamespace(returncode=0, stdout=f"{PROXY}@sha256:00\n{PROXY}:v1.37.2\nexample.com/kube-proxy:v1")

    monkeypatch.setattr(service, "run_command", run)
    service.substitute_images(lambda *_: {"status": status}, tmp_path)
    assert [command for command in commands if "tag" in command] == [("tag", f"{PROXY}:v1.37.2", image)] * is_tagged
