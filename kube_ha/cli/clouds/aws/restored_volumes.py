"""Hand the EBS volumes of a restored cluster over to its stack, and find the volumes that depend on a KMS key."""

import re
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final

from kube_ha.components.aws.policies import CLUSTER_TAG, OWNED, VOLUME_TAG, kubernetes_tag
from kube_ha.operations.clouds.aws.session import Aws, explain_errors

VOLUME_ID: Final = re.compile(r"vol-[0-9a-f]+$")
FILTER_VALUES: Final = 200
"""Most values that EC2 accepts in one filter."""
ALIVE: Final = ["pending", "running", "stopping", "stopped"]


def tags_of(volume: Mapping[str, Any]) -> dict[str, str]:
    return {tag["Key"]: tag["Value"] for tag in volume.get("Tags", ())}


def claim_of(volume: Mapping[str, Any]) -> str:
    tags = tags_of(volume)
    return "/".join(tags.get(f"kubernetes.io/created-for/pvc/{part}", "?") for part in ("namespace", "name"))


def describe(volume: Mapping[str, Any]) -> str:
    return f"{volume['VolumeId']} (claim {claim_of(volume)} of cluster {tags_of(volume).get(VOLUME_TAG, '?')})"


def adopt(aws: Aws, cluster: str, key_arn: str, disks: Sequence[str], *, carry_out: bool) -> Iterator[str]:
    """Tag the volumes of restored PersistentVolumes, so that the machines of `cluster` may attach them.

    A volume is tagged only if its old cluster has no machines left. A restore that makes a copy of a running cluster
    must not take that cluster's volumes. Yield a report line for each volume that needs attention.
    """
    ids = [match[0] for disk in disks if (match := VOLUME_ID.search(disk))]
    with explain_errors(aws.profile):
        volumes = [
            volume
            for begin in range(0, len(ids), FILTER_VALUES)
            for volume in aws.list_all(
                "ec2", "describe_volumes", "Volumes",
                Filters=[{"Name": "volume-id", "Values": ids[begin : begin + FILTER_VALUES]}],
            )
        ]  # fmt: skip
        if missing := sorted(set(ids) - {volume["VolumeId"] for volume in volumes}):
            yield f"these volumes do not exist in {aws.region}, so their pods will not start: {', '.join(missing)}"
        owners = {owner for volume in volumes if (owner := tags_of(volume).get(VOLUME_TAG))} - {cluster}
        gone = {owner for owner in owners if not has_machines(aws, owner)}
        for volume in volumes:
            if (owner := tags_of(volume).get(VOLUME_TAG)) == cluster:
                continue
            if owner in gone and not volume["Attachments"]:
                if carry_out:
                    retag(aws, volume, cluster)
                yield f"{describe(volume)} {'now belongs' if carry_out else 'will be handed over'} to {cluster}"
            else:
                yield (
                    f"{describe(volume)} cannot be attached, because its old cluster may still use it. To hand it over,"
                    f" run `aws ec2 create-tags --region {aws.region} --resources {volume['VolumeId']} --tags"
                    f" Key={VOLUME_TAG},Value={cluster} Key={kubernetes_tag(cluster)},Value={OWNED}`"
                )
    for key in sorted({volume.get("KmsKeyId") or key_arn for volume in volumes} - {key_arn}):
        names = ", ".join(volume["VolumeId"] for volume in volumes if volume.get("KmsKeyId") == key)
        yield f"keep the KMS key {key} for as long as these volumes exist, because EBS cannot change their key: {names}"


def has_machines(aws: Aws, cluster: str) -> bool:
    alive = {"Name": "instance-state-name", "Values": ALIVE}
    owned = (
        {"Name": f"tag:{CLUSTER_TAG}", "Values": [cluster]},
        {"Name": "tag-key", "Values": [kubernetes_tag(cluster)]},
    )
    return any(aws.list_all("ec2", "describe_instances", "Reservations", Filters=[alive, tag]) for tag in owned)


def retag(aws: Aws, volume: Mapping[str, Any], cluster: str) -> None:
    ec2, tags, resources = aws.client("ec2"), tags_of(volume), [volume["VolumeId"]]
    new = {VOLUME_TAG: cluster, kubernetes_tag(cluster): OWNED}
    new |= {"KubernetesCluster": cluster} if "KubernetesCluster" in tags else {}
    ec2.delete_tags(Resources=resources, Tags=[{"Key": kubernetes_tag(tags[VOLUME_TAG])}])
    ec2.create_tags(Resources=resources, Tags=[{"Key": key, "Value": value} for key, value in new.items()])


def under_key(aws: Aws, key_id: str) -> list[dict[str, Any]]:
    """Return the volumes of pods, in any cluster, that a KMS key encrypts."""
    with explain_errors(aws.profile):
        volumes = aws.list_all(
            "ec2", "describe_volumes", "Volumes", Filters=[{"Name": "tag-key", "Values": [VOLUME_TAG]}]
        )
    return [volume for volume in volumes if str(volume.get("KmsKeyId")).endswith(f"/{key_id}")]
