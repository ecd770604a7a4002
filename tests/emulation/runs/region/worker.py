"""Run workers in the emulated region in both ways that docs/workers.md describes.

A worker either belongs to a group of the stack, or starts from the cloud-init and command that `kube-ha worker` prints.
"""

import json
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Final

from kube_ha.node.boot import host
from kube_ha.node.kubernetes.kubelet import Host
from tests.emulation.providers.aws.connection import Aws
from tests.emulation.runs.project import Project
from tests.emulation.runs.region.machine import Machine

FILE: Final = "worker.yaml"
COMMAND: Final = "# aws "
PROGRAM: Final = """\
from kube_ha.components.aws.self_managed import control_plane
from kube_ha.node.kubernetes.kubelet import Host
from kube_ha.program import run

assert "WORKER_HOST" in vars(control_plane), "the constant was renamed"
control_plane.WORKER_HOST = Host(container={kind.container}, cgroup_v1={kind.cgroup_v1}, swap={kind.swap})
run()
"""
"""The entry point of the stack. It also runs with kube-ha 0.4.0, whose `Host` has only these fields."""
OWNER_CREDENTIALS: Final = ("AWS_ACCESS_KEY_ID=emulated", "AWS_SECRET_ACCESS_KEY=emulated")
"""Credentials that the emulator treats as the account owner's, as it does for Pulumi."""


def kind() -> Host:
    """Return the host type of an emulated worker, which is a container and not a virtual machine."""
    return Host(container=True, cgroup_v1=host.detect().cgroup_v1, swap=False)


def prepare(project: Project) -> None:
    """Replace the project's program so that the stack's workers can boot as containers."""
    (project.program / "__main__.py").write_text(PROGRAM.format(kind=kind()))


@contextmanager
def temporary_worker(aws: Aws, workstation: Machine, user_data: str) -> Iterator[str]:
    """Launch a worker, yield its instance ID and terminate it afterwards.

    The launch command runs on `workstation`, a machine that has the AWS CLI.
    """
    (workstation.disk.root / "root" / FILE).write_text(user_data)
    command = next(line for line in user_data.splitlines() if line.startswith(COMMAND)).removeprefix("# ")
    output = workstation.run("env", *OWNER_CREDENTIALS, "sh", "-c", f"cd /root && {command} --output json")
    instance_id = str(json.loads(output)["Instances"][0]["InstanceId"])
    try:
        yield instance_id
    finally:
        aws("ec2", "terminate_instances", InstanceIds=[instance_id])
