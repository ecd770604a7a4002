"""Check kube-ha's pods against the official images, because clusters without internet access run other images.

The facts come from each project's Dockerfile.
"""

from dataclasses import dataclass
from posixpath import join, normpath

import pytest

from kube_ha.drills.clients import application
from kube_ha.node.addons import aws_addons, installation, metrics_server, storage
from kube_ha.node.verify import probe_pod
from kube_ha.toolchain.machines.cloud_images import short_name
from tests.unit.node.addons.test_cloud_controller import MASTER


@dataclass(frozen=True)
class Official:
    program: str = ""
    """Path that a pod may name as its command. Empty if pods must use the entry point."""
    has_entrypoint: bool = True
    user: str = ""
    file_capabilities: tuple[str, ...] = ()


IMAGES = {
    "aws-ebs-csi-driver": Official("/bin/aws-ebs-csi-driver"),
    "cloud-controller-manager": Official(),
    "cluster-autoscaler": Official("/cluster-autoscaler", has_entrypoint=False),
    "coredns": Official("/coredns", user="nonroot", file_capabilities=("NET_BIND_SERVICE",)),
    "kube-network-policies": Official("/bin/netpol", has_entrypoint=False),
    "metrics-server": Official("/metrics-server", user="65534"),
    "pause": Official("/pause", user="65535"),
    # AWS builds these images. Assume only what the driver's Helm chart assumes.
    **dict.fromkeys(("csi-attacher", "csi-node-driver-registrar", "csi-provisioner", "csi-resizer"), Official()),
}


def pods():
    objects = [
        *installation.manifests(MASTER),
        *metrics_server.objects(MASTER),
        *storage.offered(MASTER),
        *(item for _, items in aws_addons.offered(MASTER) for item in items),
        *application.objects("registry.k8s.io/coredns/coredns:v1", 2),
    ]
    templates = [item["spec"]["template"]["spec"] for item in objects if item["kind"] in ("DaemonSet", "Deployment")]
    return [*templates, probe_pod.specification("", "amd64")]


def start_errors(pod, container):
    image = IMAGES[short_name(container["image"])]
    security = pod.get("securityContext", {}) | container.get("securityContext", {})
    if security.get("runAsNonRoot") and not security.get("runAsUser") and not image.user.isdigit():
        yield "no numeric user"
    capabilities = security.get("capabilities", {})
    if "ALL" in capabilities.get("drop", ()) and {*image.file_capabilities} - {*capabilities.get("add", ())}:
        yield "dropped file capability"
    if container.get("args") and not container.get("command") and not image.has_entrypoint:
        yield "no entry point"
    probes = (value for name, value in container.items() if name.endswith("Probe"))
    hooks = [hook.get("exec", {}) for hook in (*probes, *container.get("lifecycle", {}).values())]
    mounts = tuple(f"{mount['mountPath']}/" for mount in container.get("volumeMounts", ()))
    for program in (item["command"][0] for item in (container, *hooks) if "command" in item):
        if "/" not in program or (normpath(join("/", program)) != image.program and not program.startswith(mounts)):
            yield "no such program"


def test_every_pod_fits_its_official_image():
    containers = [(pod, item) for pod in pods() for item in (*pod.get("initContainers", ()), *pod["containers"])]
    assert {short_name(item["image"]) for _, item in containers} == set(IMAGES)
    assert [(item["image"], error) for pod, item in containers for error in start_errors(pod, item)] == []


@pytest.mark.parametrize(
    ("container", "error"),
    [
        ({"image": "coredns", "securityContext": {"runAsNonRoot": True}}, "no numeric user"),
        ({"image": "coredns", "securityContext": {"capabilities": {"drop": ["ALL"]}}}, "dropped file capability"),
        ({"image": "kube-network-policies", "args": ["--v=2"]}, "no entry point"),
        ({"image": "pause", "command": ["/catatonit"]}, "no such program"),
    ],
)
def test_a_pod_that_fits_only_the_substitute_is_found(container, error):
    assert list(start_errors({}, container)) == [error]
