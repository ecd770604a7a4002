"""Render cloud-init user data: the machine configuration, and a systemd service that downloads and runs the agent.

The service does the work instead of cloud-init, because systemd retries where cloud-init would give up. The same user
data works on stock cloud images and on local machines.
"""

import json
import shlex
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, Final

from kube_ha.node import platforms
from kube_ha.node.base.machine import MACHINE_FILE, Machine

LIMIT_BYTES: Final = 16 * 1024
"""Maximum size of user data before base64 encoding. This is EC2's limit, the smallest of all supported clouds."""
AGENT_UNIT: Final = "kube-ha-agent.service"
BOOTSTRAP: Final = "/usr/local/sbin/kube-ha-bootstrap"
AGENT: Final = "/opt/kube-ha/agent"
FETCH: Final[Mapping[str, str]] = {cloud: platform.fetch for cloud, platform in platforms.PLATFORMS.items()}
"""Maps each cloud to a shell command that downloads object `$KEY` from `$BUCKET` to `$FILE`. The command works on the
cloud's unmodified machine image.
"""
LIBRARIES: Final = "/opt/kube-ha/libraries"


class UserDataTooLargeError(Exception):
    """The user data exceeds `LIMIT_BYTES`."""


@dataclass(frozen=True, kw_only=True)
class AgentSource:
    """Bucket keys and hashes of the tar archives with the agent's source and its Python dependencies."""

    bundle_key: str
    bundle_sha256: str
    libraries_key: str
    libraries_sha256: str


def render(machine: Machine, agent: AgentSource) -> str:
    config = {
        "write_files": [
            _file(str(MACHINE_FILE), machine.model_dump_json(exclude_defaults=True) + "\n", "0644"),
            _file(BOOTSTRAP, bootstrap(machine, agent), "0755"),
            _file(f"/etc/systemd/system/{AGENT_UNIT}", service(agent), "0644"),
        ],
        "runcmd": [["systemctl", "enable", "--now", "--no-block", AGENT_UNIT]],
    }
    text = "#cloud-config\n" + json.dumps(config, separators=(",", ":")) + "\n"
    if len(text) > LIMIT_BYTES:
        raise UserDataTooLargeError(
            f"the user data of {machine.role} {machine.name} is {len(text)} bytes, but the limit is"
            f" {LIMIT_BYTES} bytes. The machine cannot be created until its configuration is smaller. That"
            f" configuration lists {len(machine.artifacts)} files to download"
        )
    return text


def _file(path: str, content: str, permissions: str) -> dict[str, Any]:
    return {"path": path, "permissions": permissions, "content": content}


def bootstrap(machine: Machine, agent: AgentSource) -> str:
    """Render the script that downloads and unpacks the agent and its libraries, unless they are already present."""
    if machine.cloud not in FETCH:
        raise ValueError(
            f"cloud {machine.cloud!r} is not supported, because kube-ha has no command to download the agent"
            f" there. Use one of: {', '.join(FETCH)}"
        )
    return f"""\
#!/bin/sh
# Folders are named by the sha256 of the archive they were unpacked from, and appear complete or not at all.
set -eu
BUCKET={shlex.quote(machine.bucket)}
obtain() {{
  KEY=$1 SHA256=$2 FOLDER=$3/$2
  [ ! -d "$FOLDER" ] || return 0
  mkdir -p "$3"
  rm -f "$3"/.fetched.*
  FILE=$(mktemp "$3/.fetched.XXXXXX")
  {FETCH[machine.cloud]}
  echo "$SHA256  $FILE" | sha256sum --check --quiet
  rm -rf "$FOLDER.part"
  mkdir "$FOLDER.part"
  tar --extract --no-same-owner --file "$FILE" --directory "$FOLDER.part"
  rm -f "$FILE"
  mv -T "$FOLDER.part" "$FOLDER"
}}
obtain {shlex.quote(agent.libraries_key)} {agent.libraries_sha256} {LIBRARIES}
obtain {shlex.quote(agent.bundle_key)} {agent.bundle_sha256} /opt/kube-ha/agents
ln -sfnT /opt/kube-ha/agents/{agent.bundle_sha256} {AGENT}
"""


def service(agent: AgentSource) -> str:
    """Render the agent's systemd unit.

    The unit sets PYTHONPATH only for the agent's own process. The agent's libraries are newer than the system's, and
    would break Python tools such as `aws` that the unit also runs.
    """
    libraries = f"{LIBRARIES}/{agent.libraries_sha256}"
    return f"""\
[Unit]
Description=kube-ha: makes this machine what its document says
StartLimitIntervalSec=0

[Service]
Environment=PYTHONUNBUFFERED=1
Environment=PATH=/opt/kube-ha/bin:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
ExecStartPre={BOOTSTRAP}
ExecStart=/usr/bin/env PYTHONPATH={AGENT}:{libraries} /usr/bin/python3 -m kube_ha.node.agent run
# What the agent starts, as mounts and pods, outlives it.
KillMode=process
OOMScoreAdjust=-998
TimeoutStartSec=120
Restart=always
RestartSec=1

[Install]
WantedBy=multi-user.target
"""
