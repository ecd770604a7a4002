"""The released script that installs the AWS SSM agent on a worker. The worker's program now does this."""

from typing import Final

from kube_ha.compat.removed_workers import forwarding_script

PROGRAM: Final = "/usr/local/sbin/kube-ha-session-manager"
START: Final = ("systemd-run", "-pRestart=on-failure", "-pRestartSec=10", "/bin/sh", PROGRAM)


def script(source: str = "", key: str = "", root: str = "/") -> str:
    return forwarding_script("session-manager")
