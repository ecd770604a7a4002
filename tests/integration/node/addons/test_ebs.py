"""Validation of the flags of the EBS CSI driver and its sidecars by the real binaries."""

from typing import Any

import pytest

from kube_ha.node.addons import ebs
from kube_ha.node.base.machine import Role
from kube_ha.offline.images.ebs import DRIVER, PACKAGES, TOOL
from kube_ha.toolchain import cache
from tests.support.rendering.fixtures import MASTERS, Validator, document

MASTER = document(Role.MASTER, MASTERS[0]).model_copy(update={"cloud": "aws", "zone": "eu-west-1a"})
PODS = {
    workload["metadata"]["name"]: workload["spec"]["template"]["spec"]
    for workload in (ebs.controller_deployment(MASTER), ebs.node_daemon_set())
}
CONTAINERS = [container for pod in PODS.values() for container in pod["containers"]]


@pytest.mark.parametrize("container", CONTAINERS, ids=lambda one: "-".join([*one["args"][:1], one["name"]])[:30])
def test_container_binary_accepts_its_flags(container: dict[str, Any], accepted: Validator) -> None:
    name = next((one for one in PACKAGES if f"/{one}:" in container["image"]), "")
    program = cache.folder(TOOL) / name
    if not program.exists():
        pytest.skip(f"{program} is missing. Build it with `kube-ha emulate --stack dev-aws --boot`")
    mode = container["args"][:1] if name == DRIVER else []
    flags = container["args"][len(mode) :]
    result = accepted("", str(program), *mode, "--help")
    offered = [word.removesuffix("[=true|false]") for word in (result.stdout + result.stderr).split()]
    unknown = [flag for flag in flags if not {flag.partition("=")[0], flag.partition("=")[0][1:]} & set(offered)]
    assert flags
    assert unknown == []
