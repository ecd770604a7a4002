"""The programs of Kubernetes' conformance suite: the official download, or a build from the pinned Go module."""

import shutil
from dataclasses import replace

from kube_ha.offline.tools import go_build
from kube_ha.toolchain.downloads.fetcher import Fetcher
from kube_ha.toolchain.tools import versions
from kube_ha.toolchain.tools.install import Installer
from kube_ha.toolchain.tools.install_method import run
from kube_ha.toolchain.tools.tool import Download, Match, Tool, top_level_binaries
from tests.support.toolchain.cached import built_once

REGISTRY = "registry.k8s.io"
OFFICIAL = Tool(
    name="kubernetes-test",
    version=versions.KUBERNETES,
    binaries=top_level_binaries("e2e.test", "ginkgo"),
    match=Match.NEVER,
    install_methods=(
        Download(
            url="https://dl.k8s.io/release/v{version}/{name}-{os}-{arch}.tar.gz",
            members=("kubernetes/test/bin/e2e.test", "kubernetes/test/bin/ginkgo"),
            strip=3,
            checksums="{file}.sha256",
        ),
    ),
    links="tests/bin",
)
PACKAGES = {
    "e2e.test": "k8s.io/kubernetes/test/e2e",
    "ginkgo": "github.com/onsi/ginkgo/v2/ginkgo",
    "agnhost": "k8s.io/kubernetes/test/images/agnhost",
    "nnp": "k8s.io/kubernetes/test/images/nonewprivs",
    "sample-apiserver": "k8s.io/sample-apiserver",
}
"""The suite, its runner, and the programs in its images."""


def has_internet():
    return all(map(Fetcher().is_online, (OFFICIAL.official_url, f"https://{REGISTRY}")))


def download():
    """Return the folder with the official `e2e.test` and `ginkgo`."""
    return Installer().install(OFFICIAL).binaries["e2e.test"].parent


def build():
    """Return a folder with `PACKAGES`, and with the sources of the suite's images in `images`."""
    return built_once(f"tests/conformance-{versions.KUBERNETES}", compile_into)


def compile_into(folder):
    # The flags of the API server's build let Go reuse its compiled packages.
    way = replace(versions.tool("kube-apiserver").install_methods[-1], packages=PACKAGES)
    go = Installer().go()
    module = shutil.copytree(go_build.module_folder(way, go), folder / "module")
    # Kubernetes' own go.mod selects the further dependencies, and Go's checksum database verifies them.
    env = {**go_build.environment(), **go_build.COMPILER_MEMORY, "CGO_ENABLED": "0"}
    env["GOFLAGS"] = env["GOFLAGS"].replace("readonly", "mod")
    for name in PACKAGES:
        _, _, *arguments = go_build.command(way, go, name, folder)
        verb = ("test", "-c", "-vet=off") if name.endswith(".test") else ("build",)
        run([go, *verb, *arguments], cwd=module, env=env)
    source = run([go, "list", "-m", "-f", "{{.Dir}}", "k8s.io/kubernetes"], cwd=module, env=env).splitlines()[-1]
    shutil.copytree(f"{source}/test/images", folder / "images")
