"""The user data of an AWS worker, for a local machine whose Kubernetes binaries are removed, as on the stock AWS image.

Mocks of `aws` and `cloud-init query` respond from the machine's own disk.
"""

import json
from dataclasses import replace
from typing import Any, Final

from kube_ha.cli.stack.worker import OBJECT, worker_artifacts
from kube_ha.control_plane import worker_user_data
from kube_ha.node.program import WORKER_INDEX
from kube_ha.toolchain.image import catalogue
from kube_ha.toolchain.machines import artifacts
from tests.support.machines import worker
from tests.support.machines.stack import Stack
from tests.support.rendering.worker import described_by

INSTANCE: Final = "i-0123456789abcdef0"
PROVIDER_ID: Final = f"aws:///eu-west-1a/{INSTANCE}"
SECRET: Final = "kube-ha/0123/worker-token"  # noqa: S105 - the name of the secret
BUCKET: Final = "stack"
HEAD: Final = "#cloud-config\n"

BUCKET_DIRECTORY: Final = "/srv/bucket"
"""Directory on the machine that mocks the S3 bucket."""
MOVE_BINARIES_SCRIPT: Final = f"""\
mkdir --parents {BUCKET_DIRECTORY}
cp {catalogue.BINARIES}/* {BUCKET_DIRECTORY}
for plugin in {catalogue.CNI_PLUGINS}/*; do cp "$plugin" "{BUCKET_DIRECTORY}/cni-${{plugin##*/}}"; done
rm --recursive {catalogue.BINARIES} {catalogue.CNI_PLUGINS}
"""

# The mock depends on the argument positions that the boot scripts use.
AWS: Final = f"""\
#!/bin/sh
[ "$AWS_DEFAULT_REGION" = eu-west-1 ] || exit 1
case "$1 $2" in
  "secretsmanager get-secret-value") [ "$4" = {SECRET} ] && echo "$TOKEN";;
  "s3 cp") cp "{BUCKET_DIRECTORY}/$(basename "${{8#s3://{BUCKET}/artifacts/}}")" "$9";;
esac
"""
CLOUD_INIT: Final = f"""\
#!/bin/sh
case "$2" in region) echo eu-west-1;; availability_zone) echo eu-west-1a;; instance_id) echo {INSTANCE};; esac
"""


def user_data(stack: Stack) -> str:
    """Return the user data that `make worker` would print on AWS, built from its output for the local stack."""
    printed = described_by(worker.printed_user_data(stack))
    described = replace(printed, cloud="aws", token="", secret=SECRET, bucket=BUCKET, files=worker_artifacts(uploads()))
    config = worker_user_data.cloud_config(described)
    for entry in worker_user_data.inline_programs(described):
        config["write_files"].append({**entry, "path": f"{BUCKET_DIRECTORY}/{entry['path'].rpartition('/')[2]}"})
    mocks = {"aws": AWS.replace("$TOKEN", printed.token), "cloud-init": CLOUD_INIT}
    config["write_files"] += [
        {"path": f"/usr/local/sbin/{name}", "permissions": "0755", "content": content}
        for name, content in mocks.items()
    ]
    config["runcmd"].insert(0, ["sh", "-euc", MOVE_BINARIES_SCRIPT])
    return HEAD + json.dumps(config)


def uploads() -> list[dict[str, Any]]:
    """Return the state of the artifacts that an AWS stack uploads, except for images, which a local machine already
    has.
    """
    keys = [file.key for file in artifacts.load().artifacts if not file.name.startswith("image-")]
    keys.append(WORKER_INDEX)
    return [{"type": OBJECT, "outputs": {"key": key}} for key in keys]
