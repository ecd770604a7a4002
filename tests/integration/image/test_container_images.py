"""Container images have the names that kubeadm asks for."""

from pathlib import Path

import pytest

from kube_ha.offline.images import container_images
from kube_ha.releases import RELEASES
from kube_ha.toolchain import cache
from kube_ha.toolchain.image.command import ImageError

REFERENCES = ["registry.example/kube-proxy:v1", "registry.example/coredns/coredns:v2"]


def test_an_image_is_called_what_kubeadm_calls_it() -> None:
    assert container_images.find_reference("coredns", REFERENCES) == "registry.example/coredns/coredns:v2"


def test_an_image_that_kubeadm_does_not_know_ends_the_build() -> None:
    with pytest.raises(ImageError, match="pause: kubeadm config images list names no such image"):
        container_images.find_reference("pause", REFERENCES)


def test_a_worker_has_kube_proxy_and_coredns_of_every_release() -> None:
    pairs = [(f"example/kube-proxy:v{one.kubernetes}", f"example/coredns/coredns:v{one.coredns}") for one in RELEASES]
    for own in pairs:
        expected = {alias: name for pair in pairs for alias, name in zip(pair, own, strict=True) if alias != name}
        assert container_images.aliases(own) == expected != {}


def toolchain_lacks(*names: str) -> bool:
    try:
        for name in names:
            cache.binary(name)
    except cache.MissingToolError:
        return True
    return False


@pytest.mark.skipif(
    toolchain_lacks("kubeadm", "coredns", "kube-network-policies", "metrics-server"),
    reason="the toolchain is not installed: run `make tools`",
)
def test_kubeadm_asks_for_no_image_that_is_not_made(tmp_path: Path) -> None:
    asked = container_images.kubeadm_images()
    ours = container_images.ADD_ONS
    components = container_images.components(tmp_path, [*asked, *ours], (), "amd64")
    made = {component.image.reference for component in components}
    # etcd runs under systemd on every machine, never in a pod.
    assert {reference for reference in asked if "/etcd:" not in reference} == made - {*ours}
    # What a worker pulls under the same name is the same.
    tags = {component.name: component.image.reference.rpartition(":")[2].removeprefix("v") for component in components}
    assert tags == {component.name: component.version for component in components}
