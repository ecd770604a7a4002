"""`kube-ha patch` for EKS, which updates neither the images of node groups nor add-ons by itself."""

import time
from collections.abc import Iterator, Mapping
from datetime import UTC, datetime
from typing import Any, Final

from botocore.exceptions import ClientError

from kube_ha.components.aws.policies import CLUSTER_TAG
from kube_ha.operations.base.finding import Finding, note
from kube_ha.operations.base.refused import RefusedError
from kube_ha.operations.clouds.aws.session import Aws, explain_errors
from kube_ha.settings.stack import Settings
from kube_ha.toolchain.progress import print_info, step

OLD_IMAGE_DAYS: Final = 90
POLL_SECONDS: Final = 15.0

Description = Mapping[str, Any]


def patch(aws: Aws, cluster: str, settings: Settings, *, dry_run: bool) -> None:
    """Roll the newest image through each node group, and update the add-ons. May raise `RefusedError`.

    The provider treats these versions as outputs, so the next `pulumi up` keeps them.
    """
    eks = aws.client("eks")
    with explain_errors(aws.profile):
        version = eks.describe_cluster(name=cluster)["cluster"]["version"]
        for group in list(node_groups(aws, cluster)):
            name, newest = group["nodegroupName"], newest_release(aws, version, group["amiType"])
            print_info(f"node group {name}: image {group['releaseVersion']}, newest {newest}")
            if not dry_run and group["releaseVersion"] != newest:
                with step(f"replacing the nodes of {name}, one at a time"):
                    response = eks.update_nodegroup_version(clusterName=cluster, nodegroupName=name, version=version)
                    await_update(eks, cluster, response, nodegroupName=name)
        # With a Kubernetes version in the settings, every update already sets the add-ons' versions.
        pinned = {add_on.name for add_on in settings.cloud_add_ons if add_on.version}
        names = [] if settings.managed_version else aws.list_all("eks", "list_addons", "addons", clusterName=cluster)
        for name in sorted(set(names) - pinned):
            patch_add_on(aws, cluster, name, version, dry_run=dry_run)


def node_groups(aws: Aws, cluster: str) -> Iterator[Description]:
    """Yield the node groups that kube-ha created, unless a transform gave them another operating system."""
    eks = aws.client("eks")
    for name in aws.list_all("eks", "list_nodegroups", "nodegroups", clusterName=cluster):
        group = eks.describe_nodegroup(clusterName=cluster, nodegroupName=name)["nodegroup"]
        if CLUSTER_TAG in group.get("tags", {}) and group["amiType"].startswith("AL2023_"):
            yield group


def newest_release(aws: Aws, version: str, image_type: str) -> str:
    """Return the newest release of an image type such as AL2023_ARM_64_NVIDIA."""
    architecture = "arm64" if "ARM_64" in image_type else "x86_64"
    variant = image_type.rpartition("_")[2].lower()
    name = f"/aws/service/eks/optimized-ami/{version}/amazon-linux-2023/{architecture}/{variant}/recommended"
    return str(aws.client("ssm").get_parameter(Name=f"{name}/release_version")["Parameter"]["Value"])


def patch_add_on(aws: Aws, cluster: str, name: str, version: str, *, dry_run: bool) -> None:
    """Update one of the stack's add-ons to EKS's default version, unless it is already as new."""
    eks = aws.client("eks")
    add_on = eks.describe_addon(clusterName=cluster, addonName=name)["addon"]
    if CLUSTER_TAG not in add_on.get("tags", {}):
        return
    offers = aws.list_all("eks", "describe_addon_versions", "addons", addonName=name, kubernetesVersion=version)
    defaults = [
        entry["addonVersion"]
        for offer in offers
        for entry in offer["addonVersions"]
        if any(compatibility["defaultVersion"] for compatibility in entry["compatibilities"])
    ]
    if defaults and version_numbers(defaults[0]) > version_numbers(add_on["addonVersion"]):
        print_info(f"add-on {name}: version {add_on['addonVersion']}, default {defaults[0]}")
        if not dry_run:
            with step(f"updating {name}"):
                response = eks.update_addon(
                    clusterName=cluster, addonName=name, addonVersion=defaults[0], resolveConflicts="OVERWRITE"
                )
                await_update(eks, cluster, response, addonName=name)


def version_numbers(version: str) -> list[int]:
    """Return the numbers in a version such as v1.20.4-eksbuild.1."""
    return [int(part) for part in version.removeprefix("v").replace("-", ".").split(".") if part.isdigit()]


def await_update(eks: Any, cluster: str, response: Description, **subject: str) -> None:
    update = response["update"]
    while update["status"] == "InProgress":
        time.sleep(POLL_SECONDS)
        update = eks.describe_update(name=cluster, updateId=update["id"], **subject)["update"]
    if update["status"] != "Successful":
        reasons = "; ".join(error["errorMessage"] for error in update.get("errors", ())) or update["status"]
        raise RefusedError(
            f"EKS could not update {', '.join(subject.values())}: {reasons}. Fix the cause, such as a"
            " PodDisruptionBudget that allows no eviction, and run this command again"
        )


def image_findings(aws: Aws, cluster: str, now: datetime) -> Iterator[Finding]:
    """Yield a note for each node group with an old image. A release such as 1.36.2-20261103 ends with its date."""
    try:
        groups = list(node_groups(aws, cluster))
    except ClientError as error:
        if error.response["Error"]["Code"] == "ResourceNotFoundException":
            return
        raise
    for group in groups:
        built = datetime.strptime(group["releaseVersion"][-8:], "%Y%m%d").replace(tzinfo=UTC)
        if (days := (now - built).days) >= OLD_IMAGE_DAYS:
            yield note(f"the image of node group {group['nodegroupName']} is {days} days old. Run `kube-ha patch`")
