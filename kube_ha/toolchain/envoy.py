"""Envoy, as the file that the balancers of a local stack fetch where they are to run it. It needs only glibc 2.30."""

from kube_ha.node.balancers import envoy
from kube_ha.toolchain import download, store, versions
from kube_ha.toolchain.artifacts import Artifact
from kube_ha.toolchain.fetcher import Fetcher
from kube_ha.toolchain.image.catalogue import sha256
from kube_ha.toolchain.install import Installer
from kube_ha.toolchain.progress import say
from kube_ha.toolchain.way_error import WayError


def build(fetcher: Fetcher | None = None) -> tuple[Artifact, ...]:
    """The file, got if it is not there.

    Raises:
        WayError: it can be had in no way, or is not the binary of Envoy's own release.
    """
    tool, installer = versions.tool("envoy"), Installer(fetcher=fetcher)
    installed = installer.present(tool)
    if installed is None:
        with store.lock(lambda holder: say(f"waiting for {holder}, which is installing tools …")):
            installed = installer.install(tool)
    source = installed.binaries["envoy"]
    got, want = sha256(source), download.pinned(download.expanded(tool.official_url, tool))
    if got != want:
        raise WayError(f"{source} refused: its sha256 is {got}, and Envoy's release has {want}; remove its folder")
    return (
        Artifact(
            name=tool.name, version=tool.version, source=source, sha256=got, path=envoy.PROGRAM, executable=True,
            roles=("balancer",),
        ),
    )  # fmt: skip
