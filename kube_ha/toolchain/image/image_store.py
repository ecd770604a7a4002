"""Build a machine's /var/lib/containerd directory, with every container image already imported and unpacked.

Each machine gets a hard-linked copy of this directory, which saves the seconds that unpacking would take at boot.
"""

import subprocess
import tempfile
import time
from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import Final

from kube_ha.toolchain import cache
from kube_ha.toolchain.image.command import KILL_ON_PARENT_EXIT, ImageError, last_lines, run

NAMESPACE: Final = "k8s.io"
"""The containerd namespace that the kubelet uses."""

START_SECONDS: Final = 30.0

CONFIG: Final = """\
version = 3
root = "{root}"
state = "{state}/state"
disabled_plugins = ["io.containerd.grpc.v1.cri", "io.containerd.cri.v1.runtime", "io.containerd.cri.v1.images"]
[grpc]
address = "{state}/containerd.sock"
[ttrpc]
address = "{state}/containerd.sock.ttrpc"
"""


def import_images(folder: Path, archives: Iterable[Path], aliases: Mapping[str, str]) -> None:
    """Import `archives` into a containerd root at `folder`. `aliases` maps additional image names to imported names.

    Raises:
        ImageError: containerd did not start or rejected an archive.
    """
    with run_containerd(folder) as address:
        images = (cache.binary("ctr"), "--address", address, "--namespace", NAMESPACE, "images")
        for archive in archives:
            # Without --local, containerd 2.4 lists the image but does not unpack it, so the kubelet tries to pull it.
            run(*images, "import", "--local", archive)
        for alias, name in aliases.items():
            run(*images, "tag", "--local", name, alias)


@contextmanager
def run_containerd(folder: Path) -> Iterator[Path]:
    """Run containerd on `folder` with the CRI plugins disabled, and yield its socket path."""
    # A socket path is limited to 108 bytes, so the socket cannot be in the cache directory.
    with tempfile.TemporaryDirectory(prefix="kube-ha-", dir="/run") as state_directory:
        state = Path(state_directory)
        config, log = state / "config.toml", state / "log"
        config.write_text(CONFIG.format(root=folder, state=state))
        with log.open("w") as output:
            # A separate mount namespace ensures that no mounts are left behind.
            containerd = subprocess.Popen(
                [*KILL_ON_PARENT_EXIT, "unshare", "--mount", cache.binary("containerd"), "--config", config],
                stdout=output,
                stderr=subprocess.STDOUT,
            )
        try:
            address = state / "containerd.sock"
            wait_for_containerd(containerd, address, log)
            yield address
        finally:
            containerd.terminate()
            containerd.wait()


def wait_for_containerd(containerd: subprocess.Popen[bytes], address: Path, log: Path) -> None:
    deadline = time.monotonic() + START_SECONDS
    while containerd.poll() is None and time.monotonic() < deadline:
        if address.exists():
            run(cache.binary("ctr"), "--address", address, "version")
            return
        time.sleep(0.05)
    raise ImageError(f"containerd did not start:\n{last_lines(log.read_text())}")
