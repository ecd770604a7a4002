"""While machines have different versions, each runs the add-ons with the images that it has."""

from kube_ha.node.agent.machine.images import other_versions

PROXY, DNS = "registry.k8s.io/kube-proxy", "registry.k8s.io/coredns/coredns"


def test_missing_image_is_substituted_by_another_version() -> None:
    present = {f"{PROXY}:v1.37.2", f"{DNS}:v1.14.6", f"{PROXY}@sha256:00"}
    assert other_versions([f"{PROXY}:v1.36.4", f"{DNS}:v1.14.6"], present) == {f"{PROXY}:v1.36.4": f"{PROXY}:v1.37.2"}


def test_image_from_another_repository_is_never_substituted() -> None:
    assert other_versions(["registry.k8s.io/kube-proxy-of-mine:v1"], {f"{PROXY}:v1.37.2"}) == {}
