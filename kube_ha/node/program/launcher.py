"""Render the script that starts the program on a machine (`launcher.sh`), and its systemd unit."""

import shlex
from typing import Final

from kube_ha.node.base import scripts
from kube_ha.node.base.defaults import PATH

SCRIPT: Final = "/usr/local/sbin/kube-ha-bootstrap"
PYTHON: Final = "python3 -P -s -u"
AGENT: Final = "kube_ha.node.agent"
WORKER: Final = "kube_ha.node.workers"


def script(module: str, *, fetch: str, bucket: str, index: str, libraries: str = "") -> str:
    """Render the script.

    Args:
        module: `AGENT` or `WORKER`.
        fetch: Shell command that downloads the object `$KEY` from `$BUCKET` to `$FILE`.
        index: Key of the object that names the published programs.
        libraries: Folder with the libraries for a program that names none.
    """
    variables = {"BUCKET": bucket, "INDEX": index, "LIBRARIES": libraries}
    parts = (
        "#!/bin/sh",
        " ".join(f"{name}={shlex.quote(value)}" for name, value in variables.items()),
        f"fetch() {{ {fetch}; }}",
        f"start() {{ exec {PYTHON} -m {module} run; }}",
    )
    return "".join(f"{part}\n" for part in parts) + scripts.beside(__file__)


def service(description: str, after: str = "") -> str:
    """Render the unit that runs the script. `after` names the units that must start first."""
    order = f"Wants={after}\nAfter={after}\n" if after else ""
    return f"""\
[Unit]
Description=kube-ha: {description}
{order}StartLimitIntervalSec=0

[Service]
Environment=PATH={PATH}
ExecStart={SCRIPT}
KillMode=process
OOMScoreAdjust=-998
Restart=always
RestartSec=1

[Install]
WantedBy=multi-user.target
"""
