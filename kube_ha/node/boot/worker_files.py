"""The files that a stock image lacks for a worker: from the stack's bucket, by the machine's own role, and checked.

What masters get by their agent, a worker gets by a script, since it has no agent.
"""

import shlex
from collections.abc import Sequence
from typing import Final

from kube_ha.node.boot.cloud_init import FETCH
from kube_ha.node.boot.machine import Artifact
from kube_ha.node.kubernetes import cni

OBTAIN: Final = "/usr/local/sbin/kube-ha-obtain"
PACKAGES: Final = ("nftables",)
"""Of its Debian, from its own mirror."""
IMAGES: Final = "/opt/kube-ha/images"
IMPORT: Final = "ctr --namespace=k8s.io images import --local --label=io.cri-containerd.pinned=pinned"
"""Pinned: the kubelet removes none of them to make room, since there may be no registry to pull them from again."""


def call(file: Artifact, *, own_plugin: bool) -> str:
    """The command that obtains a file; it leaves one that a network plugin of the user's may have replaced."""
    path = shlex.quote(file.path)
    obtain = f"obtain {shlex.quote(file.key)} {path}"
    return f"{{ [ -e {path} ] || {obtain}; }}" if own_plugin and cni.replaceable(file.path) else obtain


def imports(files: Sequence[Artifact]) -> str:
    """The line of a unit that gives containerd the images among the files; empty where there are none."""
    if not any(file.path.startswith(f"{IMAGES}/") for file in files):
        return ""
    return f"ExecStartPre=/bin/sh -ec 'for one in {IMAGES}/*.tar; do {IMPORT} $$one; done'\n"


def script(cloud: str, bucket: str, files: Sequence[Artifact], *, own_plugin: bool) -> str:
    """It ends when every file is there with its sha256: containerd, which waits for it, is not started twice.

    The sha256 is taken from the key, `artifacts/<sha256>/<name>`: user data is too short to have it twice.
    """
    calls = [f"  {call(file, own_plugin=own_plugin)}" for file in files]
    everything = " &&\n".join(calls)
    return f"""\
#!/bin/sh
set -u
BUCKET={shlex.quote(bucket)}
obtain() {{
  KEY=$1 SHA256=$(echo "$1" | cut -d/ -f2) TARGET=$2 FILE=$2.part
  ! echo "$SHA256  $TARGET" | sha256sum --check --status 2>/dev/null || return 0
  mkdir -p "${{TARGET%/*}}"
  {FETCH[cloud]} || return 1
  echo "$SHA256  $FILE" | sha256sum --check --quiet || return 1
  chmod 0755 "$FILE" && mv "$FILE" "$TARGET"
}}
everything() {{
{everything}
}}
until everything; do sleep 5; done
"""
