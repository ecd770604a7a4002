"""SeaweedFS from conda-forge, as an S3-compatible bucket in the site's network."""

import json
import shutil
import subprocess
from contextlib import contextmanager, suppress

from kube_ha.node.base.waiting import wait_until
from kube_ha.node.hosts.release import Bucket
from kube_ha.node.hosts.s3 import S3Bucket
from tests.support import conda
from tests.support.hosts.site import BASTION, PREFIX, ROOT

VERSION = "4.18"
SETTINGS = {
    "url": f"http://{BASTION}:8333/backups",
    "accessKeyId": "test-key",
    "secretAccessKey": "test-secret",
    "passphrase": "a passphrase with ünïcode and $pecial 'characters'",
}
SECRETS = ("secretAccessKey", "passphrase")


def program():
    return conda.installed("seaweedfs", {"seaweedfs": VERSION}) / "bin/weed"


@contextmanager
def running(*, locked=False):
    """Yield a client for a new bucket."""
    folder = ROOT / "seaweedfs"
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir()
    key = {"accessKey": SETTINGS["accessKeyId"], "secretKey": SETTINGS["secretAccessKey"]}
    identity = {"name": "test", "credentials": [key], "actions": ["Admin", "Read", "Write", "List"]}
    (folder / "s3.json").write_text(json.dumps({"identities": [identity]}))
    # SeaweedFS uses half a core even when it is idle.
    command = [
        "nice", "-15", "ip", "netns", "exec", PREFIX, program(), "server", f"-dir={folder}", f"-ip={BASTION}", "-s3",
        f"-s3.config={folder}/s3.json", "-master.volumeSizeLimitMB=256", "-volume.max=40",
    ]  # fmt: skip
    client = S3Bucket(Bucket(url=SETTINGS["url"], access_key_id=key["accessKey"], secret_access_key=key["secretKey"]))

    def is_ready():
        with suppress(Exception):
            client.client.create_bucket(Bucket=client.name, ObjectLockEnabledForBucket=locked)
        with suppress(Exception):
            client.put("ready", b"yes")
            return True

    with (folder / "log").open("wb") as log, subprocess.Popen(command, stdout=log, stderr=log) as server:
        try:
            assert wait_until(is_ready, 120, 1), (folder / "log").read_text()[-2000:]
            yield client
        finally:
            server.kill()


def use(cluster):
    """Add the bucket to a stack, with its secrets encrypted."""
    cluster.declare()
    cluster.pulumi("stack", "select", "--create")
    for name, value in SETTINGS.items():
        kind = "--secret" if name in SECRETS else "--plaintext"
        cluster.pulumi("config", "set", kind, "--path", f"kube-ha:backups.bucket.{name}", value)
