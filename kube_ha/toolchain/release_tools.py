"""Tools whose version depends on the Kubernetes or etcd release. The versions are in kube_ha/releases.py."""

from dataclasses import replace
from functools import cache
from typing import Final

from kube_ha.releases import ETCD, NEWEST, NEWEST_ETCD, Release
from kube_ha.toolchain.platforms import host_platform
from kube_ha.toolchain.tool import GITHUB, Download, GoModules, Match, Tool, cloud_tools_command, top_level_binaries

KUBERNETES_BINARIES: Final = (
    "kubeadm", "kubelet", "kube-apiserver", "kube-controller-manager", "kube-scheduler", "kube-proxy",
)  # fmt: skip
KUBERNETES_DOWNLOAD: Final = Download(url="https://dl.k8s.io/release/v{version}/bin/{os}/{arch}/{name}")


def kubernetes_tool(name: str, release: Release) -> Tool:
    minor = release.minor.removeprefix("1.")
    # Without these flags, kubeadm reports its version as v0.0.0-master and refuses to run.
    version_fields = {
        "gitVersion": f"v{release.kubernetes}",
        "gitMajor": "1",
        "gitMinor": minor,
        "gitTreeState": "clean",
    }
    ldflags = " ".join(
        ["-s -w", *(f"-X k8s.io/component-base/version.{key}={value}" for key, value in version_fields.items())]
    )
    return Tool(
        name=name,
        version=release.kubernetes,
        binaries=top_level_binaries(name),
        match=Match.NEVER,
        install_methods=(
            KUBERNETES_DOWNLOAD,
            GoModules(
                module=f"kubernetes{release.modules}",
                packages={name: f"k8s.io/kubernetes/cmd/{name}"},
                ldflags=ldflags,
            ),
        ),
    )


def coredns_tool(release: Release) -> Tool:
    return Tool(
        name="coredns",
        version=release.coredns,
        binaries=top_level_binaries("coredns"),
        match=Match.NEVER,
        install_methods=(
            Download(
                url=GITHUB + "/coredns/coredns/releases/download/v{version}/coredns_{version}_linux_{arch}.tgz",
                members=("coredns",),
            ),
            GoModules(module=f"kubernetes{release.modules}", packages={"coredns": "./coredns"}),
        ),
    )


def aws_cloud_controller_manager(release: Release) -> Tool:
    name = "aws-cloud-controller-manager"
    version = release.aws_cloud_controller_manager
    build = GoModules(
        module="kubernetes" if release.kubernetes == NEWEST.kubernetes else f"{name}{release.modules}",
        packages={name: f"k8s.io/cloud-provider-aws/cmd/{name}"},
        ldflags=f"-s -w -X k8s.io/component-base/version.gitVersion=v{version}",
        unoptimized=("github.com/aws/...",),
    )
    # Needed only to build a substitute image when the official image cannot be pulled.
    return Tool(
        name=name,
        version=version,
        binaries=top_level_binaries(name),
        match=Match.NEVER,
        install_methods=(build,),
        on_demand=True,
        command=cloud_tools_command("aws"),
    )


def etcd_tool(release: Release) -> Tool:
    return Tool(
        name="etcd",
        version=ETCD[release.etcd],
        binaries=top_level_binaries("etcd", "etcdctl", "etcdutl"),
        match=Match.NEVER,
        install_methods=(
            Download(
                url=GITHUB + "/etcd-io/etcd/releases/download/v{version}/etcd-v{version}-linux-{arch}.tar.gz",
                members=("*/etcd", "*/etcdctl", "*/etcdutl"),
                strip=1,
            ),
            GoModules(
                module="etcd" if release.etcd == NEWEST_ETCD else f"etcd-{release.etcd}",
                packages={
                    "etcd": "go.etcd.io/etcd/server/v3",
                    "etcdctl": "go.etcd.io/etcd/etcdctl/v3",
                    "etcdutl": "go.etcd.io/etcd/etcdutl/v3",
                },
            ),
        ),
    )


@cache
def tools_for_release(release: Release) -> tuple[Tool, ...]:
    tools = (
        *(kubernetes_tool(name, release) for name in KUBERNETES_BINARIES),
        coredns_tool(release),
        aws_cloud_controller_manager(release),
        etcd_tool(release),
    )
    if release == NEWEST:
        return tools
    # The newest version is on PATH. Other versions are installed only for machines.
    workstation_tools = tools_for_release(NEWEST)
    return tuple(tool if tool in workstation_tools else replace(tool, machines=host_platform()) for tool in tools)
