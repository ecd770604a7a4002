"""The steps with which updates end. Each imports its code when it runs, because most updates have no open step."""

from typing import TYPE_CHECKING
from zlib import crc32

from kube_ha.control_plane import verification
from kube_ha.operations.steps import Step
from kube_ha.platforms.registry import Cloud
from kube_ha.settings.state.records import Saved

if TYPE_CHECKING:
    from kube_ha.operations.cluster import Cluster


def storage_class() -> Step:
    def run(cluster: Cluster) -> str | None:
        from kube_ha.operations.stack import storage_classes

        return storage_classes.ensure_default(cluster)

    return Step("storage-class", "create the default StorageClass", run, before_workloads=True)


def load_balancer_tags(tags: str) -> Step:
    def run(cluster: Cluster) -> str | None:
        from kube_ha.operations.clouds.aws.load_balancer_tags import apply

        with cluster.kubectl() as kubectl:
            return apply(kubectl, tags)

    name = f"load-balancer-tags-{crc32(tags.encode()):08x}"
    return Step(name, "set the tags of new Service load balancers", run, before_workloads=True)


def volume_tags(parameter: str, tags: str) -> Step:
    def run(cluster: Cluster) -> str | None:
        from kube_ha.operations.stack.volume_tags import apply

        with cluster.kubectl() as kubectl:
            return apply(kubectl, parameter, tags)

    return Step(f"volume-tags-{crc32(tags.encode()):08x}", "set the tags of new volumes", run, before_workloads=True)


def node_identities(*, is_expected: bool) -> Step:
    def run(cluster: Cluster) -> str | None:
        from kube_ha.operations.clouds.azure.node_identities import block

        return block(cluster, is_expected=is_expected)

    return Step("node-identities", "block pods from using their nodes' identities", run, before_workloads=True)


def node_pools(version: str) -> Step:
    def run(cluster: Cluster) -> None:
        if cluster.settings.cloud is Cloud.AZURE:
            from kube_ha.operations.clouds.azure.node_pools import follow_control_plane
        else:
            from kube_ha.operations.clouds.gcp.node_pools import follow_control_plane
        follow_control_plane(cluster, version)

    return Step(f"node-pools-{version}", f"upgrade the node pools to Kubernetes {version}", run)


def unused_files() -> Step:
    def run(cluster: Cluster) -> str | None:
        from kube_ha.operations.clouds.aws import boot_files

        return boot_files.clean_up(cluster)

    return Step("unused-files", "delete unused files from the bucket", run, repeats=True)


def application_checks(saved: Saved) -> Step:
    def run(cluster: Cluster) -> str:
        from kube_ha.operations.checks import applications

        return applications.require_working(cluster)

    is_wanted = verification.is_wanted() and saved.get(verification.CHECKED) != "passed"
    return Step("application-checks", "pass the application checks", run, is_wanted=is_wanted)
