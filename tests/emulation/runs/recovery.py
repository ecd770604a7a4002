"""Destroy a stack on the emulated AWS, and create it again from the bucket and the key that `kube-ha down` keeps."""

import contextlib
import io
import json
import os
import re
import time
from collections.abc import Iterator
from unittest.mock import patch

from kube_ha.cli import bare_bucket, down, recover, snapshots
from kube_ha.cli.object_store import open_storage
from kube_ha.node.etcd.changes import LAG_SECONDS
from tests.emulation.providers.aws.connection import ENDPOINT_VARIABLE
from tests.emulation.runs.booted import BootedLifecycle, machine_step
from tests.emulation.runs.lifecycle import Step
from tests.emulation.runs.scene import EmulationError

SECRET = "written-after-the-snapshot"  # noqa: S105 - the name of a Secret


def steps(life: BootedLifecycle) -> Iterator[Step]:
    project = life.engine.project
    for name in ("policy", ".venv"):
        (project.folder / name).symlink_to(project.program / name)
    # The commands must use the emulator, whatever AWS credentials the workstation has.
    account = dict.fromkeys(("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"), "emulated")
    emulator = {"AWS_ENDPOINT_URL": life.scene.environment[ENDPOINT_VARIABLE], "AWS_EC2_METADATA_DISABLED": "true"}
    with (
        patch.dict(os.environ, {**life.engine.env, **account, **emulator}, clear=True),
        patch("kube_ha.toolchain.environment.state", lambda *_: project.folder),
        patch.object(down, "confirm"),
    ):
        yield life.create("create")
        yield life.check_nodes()
        snapshots.take(open_storage(life.engine))
        life.kubectl.run("create", "secret", "generic", SECRET, "--from-literal=word=open")
        written = life.kubectl.get("secret", SECRET)
        time.sleep(2 * LAG_SECONDS)
        keep_backups(life)
        started, output = time.monotonic(), io.StringIO()
        with contextlib.redirect_stderr(output):
            down.down(life.engine)
        if (command := re.search(r"kube-ha recover --bucket (\S+)", output.getvalue())) is None:
            raise EmulationError(f"`kube-ha down` printed no recover command:\n{output.getvalue()}")
        yield machine_step("down", started, command[0])

        started = time.monotonic()
        snapshots.print_snapshots(bare_bucket.open_bucket(command[1]))
        if status := recover.recover(life.engine, recover.RecoverOptions(command[1])):
            raise EmulationError(f"`kube-ha recover` exited with {status}")
        life.kubeconfig.write_text(life.engine.outputs()["kubeconfig"])
        life.cluster.wait("all machines are ready after the restore", life.all_ready)
        if life.kubectl.get("secret", SECRET) != written:
            raise EmulationError("the recovered cluster has another version of the Secret")
        yield machine_step("recover", started, "the cluster is ready, with the Secret from the change log")


def keep_backups(life: BootedLifecycle) -> None:
    """Make a development stack keep its bucket and its key, as the other scenarios do."""
    state = json.loads(life.engine.read("stack", "export"))
    for resource in state["deployment"]["resources"]:
        if resource["type"] in ("aws:s3/bucket:Bucket", "aws:kms/key:Key"):
            resource["retainOnDelete"] = True
    life.engine.read("stack", "import", typed=json.dumps(state))
