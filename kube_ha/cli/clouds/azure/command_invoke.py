"""Reach a stack's AKS cluster directly or through `az aks command invoke`."""

import shlex
from collections.abc import Iterator
from contextlib import contextmanager

from kube_ha.cli.access import api_access, kubeconfig
from kube_ha.cli.base.engine import Engine
from kube_ha.operations.base.kubectl import Kubectl
from kube_ha.operations.clouds.azure.command_invoke import (
    INSTALL_URL,
    Cluster,
    RemoteKubectl,
    parse_cluster_id,
)
from kube_ha.policy.clusters import AKS
from kube_ha.toolchain.progress import print_info, step

__all__ = ["INSTALL_URL"]


@contextmanager
def admin_kubectl(engine: Engine) -> Iterator[Kubectl]:
    """Yield a `Kubectl` that runs commands on the AKS cluster as administrator.

    It runs kubectl locally if the API server is reachable, and otherwise through `az aks command invoke`. May raise
    `RefusedError`.
    """
    if kubeconfig.is_api_reachable(kubeconfig.admin_kubeconfig(engine)):
        with api_access.admin_kubectl(engine) as kubectl:
            yield kubectl
    else:
        yield RemoteKubectl("", cluster_of(engine))


def cluster_of(engine: Engine) -> Cluster:
    return parse_cluster_id(next(resource["id"] for resource in engine.resources() if resource["type"] == AKS))


def print_usage(engine: Engine) -> None:
    cluster = cluster_of(engine)
    with step("running kubectl get nodes through Azure"):
        nodes = cluster.run("kubectl get nodes")
    print_info(nodes.rstrip())
    example = shlex.join(cluster.command("kubectl get pods --all-namespaces"))
    print_info(
        f"\nThe API of {engine.stack} is private. Run kubectl and helm through Azure, for example:\n "
        f" {example}\nIf a command needs local files, upload them with --file. The kubeconfig works only from"
        " machines that can reach the stack's network."
    )
