"""Paths, units and ports of kube-ha on a host. The workstation and the host both use these names."""

from pathlib import Path
from typing import Final

HOME: Final = Path("/opt/kube-ha")
OWNER: Final = HOME / "owner"
"""File with the cluster ID, the name, the address and the role that the host was installed with."""
RESET: Final = HOME / "reset"
"""Script that removes kube-ha from the host."""
FIREWALL_REMOVAL: Final = HOME / "remove-rules"
"""Start of the name of each script that removes kube-ha's rules from a firewall."""
FILES: Final = HOME / "files"
"""Uploaded files, each named after its SHA-256."""
UNPACKED: Final = HOME / "unpacked"
"""Contents of the uploaded archives, each in a folder that is named after the archive's SHA-256."""
RELEASES: Final = HOME / "releases"
"""One folder for each release, with `release.json`, the script `run`, and `program`, which names the newest program."""
CURRENT: Final = HOME / "current"
"""Link to the release that the host runs."""
NEXT: Final = HOME / "next"
"""Link to the release that the host is switching to. It exists only during a switch."""
LATEST: Final = HOME / "latest"
"""Link to the release that was uploaded last."""
BINARIES: Final = HOME / "bin"
STORE_ETCD: Final = BINARIES / "store-etcd"
STORE_ETCDUTL: Final = BINARIES / "store-etcdutl"

STATE: Final = Path("/var/lib/kube-ha")
ROSTER: Final = STATE / "roster.json"
STORE: Final = STATE / "store"
KUBECTL_CACHE: Final = STATE / "kubectl"
WORKER_OBJECTS: Final = STATE / "objects"
"""A worker's copies of the store objects that it reads. Workers have no access to the store."""
STORE_CREDENTIALS: Final = Path("/etc/kube-ha/store")
STORE_STATUS: Final = Path("/run/kube-ha/store.json")

STORE_UNIT: Final = "kube-ha-store.service"
SWITCH_UNIT: Final = "kube-ha-switch.service"
NETWORK_UNIT: Final = "kube-ha-network.service"

STORE_CLIENT_PORT: Final = 2389
STORE_PEER_PORT: Final = 2390
STORE_FILES_PORT: Final = 2391
BALANCER_PORT: Final = 7443
"""Port of the API on the virtual address. The API servers on the same hosts use 6443."""


def disk_label(uid: str) -> str:
    """Return the file system label that marks an etcd disk as this cluster's. ext4 allows 16 characters."""
    return f"kha-{uid[:12]}"
