"""Preloaded images work without a registry."""

import json
from hashlib import sha256

import pytest

from kube_ha.node.kubernetes import kubelet
from kube_ha.node.kubernetes.containerd import SANDBOX_IMAGE
from tests.support.machines import pods
from tests.support.machines.stack import eventually

pytestmark = pytest.mark.timeout(900)

NODE = "master-3"


def record_pull(stack, image):
    """Write the file that a kubelet leaves behind if it stops during a pull, and return its name."""
    name = f"sha256-{sha256(image.encode()).hexdigest()}"
    intent = {"kind": "ImagePullIntent", "apiVersion": "kubelet.config.k8s.io/v1beta1", "image": image}
    text = json.dumps(intent, separators=(",", ":"))
    stack.injector.run(NODE, "sh", "-c", f"echo '{text}' > {kubelet.PULL_INTENTS}/{name}")
    return name


def test_an_image_that_arrives_after_an_interrupted_pull_needs_no_registry(stack):
    record_pull(stack, SANDBOX_IMAGE)
    private = record_pull(stack, f"private.example.com/{SANDBOX_IMAGE}")
    stack.injector.run(NODE, "systemctl", "restart", kubelet.UNIT)
    stack.kubectl("run", "preloaded", "--image=none", "--overrides", json.dumps(pods.python(NODE, "print('started')")))
    try:
        eventually(
            lambda: stack.kubectl("logs", "preloaded").strip() == "started",
            lambda: stack.kubectl("describe", "pod", "preloaded"),
            120,
        )
    finally:
        stack.kubectl("delete", "pod", "preloaded", "--grace-period=0", "--force")
    assert stack.injector.run(NODE, "ls", kubelet.PULL_INTENTS).split() == [private]
