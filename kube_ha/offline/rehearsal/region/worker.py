"""Workers as docs/workers.md has them: `make worker` prints a cloud-init and the command that starts its machine, and
stacks have groups."""

import json
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Final

from kube_ha.node.agent.machine import host
from kube_ha.node.kubernetes.kubelet import Host
from kube_ha.offline.plugins.aws.connection import Aws
from kube_ha.offline.rehearsal.project import Project
from kube_ha.offline.rehearsal.region.machine import Machine

FILE: Final = "worker.yaml"
COMMAND: Final = "# aws "
PROGRAM: Final = """\
from kube_ha.components.aws.self_managed import control_plane
from kube_ha.node.kubernetes.kubelet import Host
from kube_ha.program import run

control_plane.WORKER = {kind}
run()
"""
"""A stack's program for workers that are containers."""
OWNER: Final = ("AWS_ACCESS_KEY_ID=emulated", "AWS_SECRET_ACCESS_KEY=emulated")
"""The credentials that the emulator takes for the account's owner, as it does the engine."""


def kind() -> Host:
    """On EC2 it is a machine of its own, here a container."""
    return Host(container=True, cgroup_v1=host.detect().cgroup_v1, swap=False)


def prepare(project: Project) -> None:
    """Have a stack's workers boot here."""
    (project.program / "__main__.py").write_text(PROGRAM.format(kind=kind()))


@contextmanager
def started(aws: Aws, desk: Machine, user_data: str) -> Iterator[str]:
    """An instance for as long as the block lasts; its id. The command is typed at `desk`, which has AWS's own CLI."""
    (desk.disk.root / "root" / FILE).write_text(user_data)
    command = next(line for line in user_data.splitlines() if line.startswith(COMMAND)).removeprefix("# ")
    answer = desk.run("env", *OWNER, "sh", "-c", f"cd /root && {command} --output json")
    identity = str(json.loads(answer)["Instances"][0]["InstanceId"])
    try:
        yield identity
    finally:
        aws("ec2", "terminate_instances", InstanceIds=[identity])
