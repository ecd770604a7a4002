"""The files that make an emulated image faulty."""

from collections.abc import Mapping
from typing import Final

from kube_ha.node.workers.specification import JOIN_UNIT
from tests.emulation.providers.aws.debian_images import Fault, faulty_image_id

BEFORE_JOIN: Final = f"etc/systemd/system/{JOIN_UNIT}.d/fault.conf"
FILES: Final = {
    Fault.NO_AWS_CLI: {"usr/bin/aws": "#!/bin/sh\necho 'aws: not found' >&2\nexit 127\n"},
    Fault.NO_JOIN: {BEFORE_JOIN: "[Service]\nExecStartPre=/bin/sleep infinity\n"},
    Fault.CLOSED_KUBELET_PORT: {
        BEFORE_JOIN: "[Service]\nExecStartPre=/usr/bin/env nft --file /etc/hardening.nft\n",
        "etc/hardening.nft": "table ip hardening { chain input { type filter hook input priority 0;"
        " tcp dport 10250 reject; }; }\n",
    },
}


def files_of(image: str) -> Mapping[str, str]:
    return next((files for fault, files in FILES.items() if faulty_image_id(fault) == image), {})
